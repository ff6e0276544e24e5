import Clockwork
import Glibc

/// Parses the value of `--at`, the earliest start time of the tasks.
enum ClockTime {
  /// Parses an RFC 3339 time, or `HH:MM[:SS[.fff]]`, which means the next occurrence of that time in the local time
  /// zone.
  static func parse(_ text: String, now: Timestamp) -> Timestamp? {
    if let time = Timestamp(rfc3339: text) { return time }
    var parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
    if parts.count == 2 { parts.append("00") }
    if parts.first?.count == 1 { parts[0] = "0" + parts[0] }
    guard let time = Timestamp(rfc3339: "1970-01-01T\(parts.joined(separator: ":"))Z") else { return nil }
    // On the epoch date, the timestamp equals the time of day.
    let (second, fraction) = time.milliseconds.quotientAndRemainder(dividingBy: 1_000)
    tzset()
    // Try today, then tomorrow.
    for days: Int32 in 0...1 {
      var seconds = time_t(now.milliseconds / 1_000)
      var local = tm()
      guard localtime_r(&seconds, &local) != nil else { return nil }
      local.tm_hour = Int32(second / 3_600)
      local.tm_min = Int32(second / 60 % 60)
      local.tm_sec = Int32(second % 60)
      local.tm_mday = local.tm_mday + days
      // Let `mktime` determine whether daylight saving time applies.
      local.tm_isdst = -1
      let candidate = Timestamp(milliseconds: Int64(mktime(&local)) * 1_000 + fraction)
      if candidate >= now { return candidate }
    }
    return nil
  }
}
