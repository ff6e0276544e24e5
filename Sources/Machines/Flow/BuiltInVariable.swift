/// A built-in variable of a flow (a task that runs a scripted sequence of HTTP requests). Each placeholder that refers
/// to a built-in variable gets a newly generated value.
enum BuiltInVariable: String, CaseIterable {
  case uuid = "$uuid"
  /// The current time in RFC 3339 format, in UTC with milliseconds.
  case now = "$now"
}
