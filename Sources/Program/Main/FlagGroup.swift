import Flags
import Ignareo

/// A section of the help pages of `run`, `crawl` and `submit`, which have too many flags for one list.
struct FlagGroup {
  private static let common = FlagGroup(
    "Flags", "output header limit save extract each columns timeout first dry-run")
  private static let scope = FlagGroup(
    "Scope",
    "follow within exclude include skipped depth max-pages max-pages-per-site sitemap check-external ignore-robots "
      + "follow-actions"
  )
  private static let links = FlagGroup("Checking links", "check-links report internal-only")
  private static let topics = [
    FlagGroup("Input", "url template curl task arg format sheet no-headings encoding skip-invalid"),
    FlagGroup("Requests", "method data data-binary form upload-file read-store sha256 proxy at"),
    FlagGroup("Credentials", "secret login user cookie oauth2"),
    FlagGroup("Pagination", "next next-while next-total max-pages rows"),
    FlagGroup("Output", "markdown markdown-from keep-columns csv semicolons summary-by json name"),
    FlagGroup("Failures", "attempts outage-timeout stop-after stop-after-failures fail-if ok-if ignore-check"),
    FlagGroup("Reruns", "retry-failed only-new repeatable id-column resend idempotency-header fresh"),
    FlagGroup("The response cache", "cache offline"),
    FlagGroup("For programs", "events resume flags-from"),
    FlagGroup("On a cluster", "coordinator secure ca store detach open results-to idempotency-key"),
    FlagGroup(
      "Resources and workers, without a cluster",
      NodeConfiguration.tuningDeclarations.map(\.name).joined(separator: " ")),
  ]

  private let heading: String
  private let names: [String]

  /// - Parameter names: the names of the group's flags, separated by spaces.
  private init(_ heading: String, _ names: String) {
    self.heading = heading
    self.names = names.split(separator: " ").map(String.init)
  }

  /// Splits a command's flags into help sections. Each flag goes into the first group that lists it. Flags that no
  /// group lists go into a final section.
  static func sections(of command: Command) -> [(heading: String, flags: [Flag])] {
    let groups: [FlagGroup] =
      switch command.name {
      case "run", "submit": [common] + topics
      case "crawl": [common, scope, links] + topics
      default: []
      }
    var remaining = command.flags
    let sections = groups.map { group in
      let flags = group.names.compactMap { name in
        remaining.firstIndex { $0.name == name }.map { remaining.remove(at: $0) }
      }
      return (heading: group.heading, flags: flags)
    }
    return (sections + [(groups.isEmpty ? common.heading : "Other flags", remaining)]).filter { !$0.flags.isEmpty }
  }
}
