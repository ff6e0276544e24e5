/// A section of a help page that has too many flags for one list. The raw value is its heading.
package enum FlagGroup: String, CaseIterable, Sendable {
  case common = "Flags"
  case scope = "Scope"
  case links = "Checking links"
  case input = "Input"
  case requests = "Requests"
  case credentials = "Credentials"
  case pagination = "Pagination"
  case output = "Output"
  case failures = "Failures"
  case reruns = "Reruns"
  case cache = "The response cache"
  case programs = "For programs"
  case cluster = "On a cluster"
  case schedules = "Schedules"
  case resources = "Resources and workers, without a cluster"
}
