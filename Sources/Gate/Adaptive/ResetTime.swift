import Clockwork
import HTTP

/// The formats in which servers say when a quota resets.
enum ResetTime {
  /// A later reset is read as this one, so that a wrong header cannot stop a host for longer than `Retry-After` can.
  static let maximumSeconds = 3_600.0

  /// Reads seconds from now, Unix seconds or milliseconds, `6m0s`, RFC 3339 and HTTP dates.
  static func delay(_ text: Substring, unixSeconds now: Double?) -> Duration? {
    let number = QuotaFields.number(text)
    var seconds = number.flatMap { $0 < 1e9 ? $0 : nil } ?? withUnits(text)
    if seconds == nil, let now {
      let epoch = number.map { $0 < 1e12 ? $0 : $0 / 1e3 }
      seconds = (epoch ?? rfc3339(text) ?? HTTPDate.unixSeconds(String(text)).map { Double($0) }).map { $0 - now }
    }
    return seconds.map { Duration(secondsClamped: min($0, maximumSeconds)) }
  }

  private static let units: [Substring: Double] = ["d": 86_400, "h": 3_600, "m": 60, "s": 1, "ms": 1e-3]

  private static func withUnits(_ text: Substring) -> Double? {
    var (remaining, seconds) = (text, 0.0)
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
    let parts = text.split { "-:+TtZz".contains($0) }
    let numbers = parts.compactMap(QuotaFields.number)
    guard numbers.count == parts.count, [6, 8].contains(numbers.count), (1970...9999).contains(numbers[0]),
      (1...12).contains(numbers[1]), (1...31).contains(numbers[2])
    else { return nil }
    // Years begin in March, so that the leap day comes last.
    let (year, month) = (Int(numbers[0]) - (numbers[1] < 3 ? 1 : 0), (Int(numbers[1]) + 9) % 12)
    let daysBeforeYear: Int = year * 365 + year / 4 - year / 100 + year / 400
    let days: Int = daysBeforeYear + (153 * month + 2) / 5 + Int(numbers[2]) - 719_469
    let time: Double = numbers[3] * 3_600 + numbers[4] * 60 + numbers[5]
    let offset: Double = numbers.count == 8 ? numbers[6] * 3_600 + numbers[7] * 60 : 0
    return Double(days) * 86_400 + time + (text.contains("+") ? -offset : offset)
  }
}
