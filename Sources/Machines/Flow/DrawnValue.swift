/// A value that nobody sets and each place gets anew.
enum DrawnValue: String, CaseIterable {
  case uuid = "$uuid"
  /// RFC 3339, in UTC with milliseconds.
  case now = "$now"
}
