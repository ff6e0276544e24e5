import Clockwork
import HTTP

/// The formats in which servers say when a quota resets.
enum ResetTime {
  /// Later resets are capped at this, so that a wrong header cannot stop a host for longer than `Retry-After` can.
  static let maximumSeconds = 3_600.0

  /// Reads seconds from now, Unix seconds or milliseconds, `6m0s`, RFC 3339 and HTTP dates.
  ///
  /// - Parameter isInMilliseconds: the header's name states that unit for a plain number.
  static func delay(_ text: Substring, isInMilliseconds: Bool, unixSeconds now: Double?) -> Duration? {
    let number = QuotaFields.number(text).map { isInMilliseconds ? $0 / 1e3 : $0 }
    // A number below 1e9 (the year 2001 as Unix time) is a delay. From 1e12 on, it is Unix time in milliseconds.
    var seconds = number.flatMap { $0 < 1e9 ? $0 : nil } ?? withUnits(text)
    if seconds == nil, let now {
      let epoch = number.map { $0 < 1e12 ? $0 : $0 / 1e3 }
      seconds = (epoch ?? rfc3339(text) ?? HTTPDate.unixSeconds(String(text)).map { Double($0) }).map { $0 - now }
    }
    return seconds.map { Duration(secondsClamped: min($0, maximumSeconds)) }
  }

  private static let units: [Substring: Double] = ["d": 86_400, "h": 3_600, "m": 60, "s": 1, "ms": 1e-3]

  private static func withUnits(_ text: Substring) -> Double? {
    var remaining = text
    var seconds = 0.0
    repeat {
      let digits = remaining.prefix { !$0.isLetter }
      let unit = remaining[digits.endIndex...].prefix(while: \.isLetter)
      guard let number = QuotaFields.number(digits), let scale = units[unit] else { return nil }
      seconds += number * scale
      remaining = remaining[unit.endIndex...]
    } while !remaining.isEmpty
    return seconds
  }

  private static func rfc3339(_ text: Substring) -> Double? {
    Timestamp(rfc3339: text).map { Double($0.milliseconds) / 1e3 }
  }
}
