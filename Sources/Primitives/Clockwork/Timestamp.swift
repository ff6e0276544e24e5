/// A wall-clock time in milliseconds since the Unix epoch (1970-01-01T00:00:00Z), excluding leap seconds.
package struct Timestamp: Comparable, Hashable, Sendable {
  package var milliseconds: Int64

  package init(milliseconds: Int64) { self.milliseconds = milliseconds }

  package static func < (left: Timestamp, right: Timestamp) -> Bool { left.milliseconds < right.milliseconds }

  /// The time in RFC 3339 format, in UTC with milliseconds: `2026-01-31T23:59:59.125Z`.
  package var rfc3339: String {
    var text = ""
    withRFC3339 { text = String(decoding: $0, as: UTF8.self) }
    return text
  }

  /// Calls `body` with the bytes of `rfc3339`. Every task's result has a time, and a string of that length would
  /// allocate.
  package func withRFC3339(_ body: (UnsafeBufferPointer<UInt8>) -> Void) {
    let (days, rest) = CalendarDay.divide(milliseconds, by: 86_400_000)
    let date = CalendarDay(daysSince1970: days)
    let seconds = rest / 1000
    let fraction = rest % 1000
    // A year outside 0 to 9999 has no RFC 3339 form. It gets only the date, as unpadded `year-month-day`.
    guard (0...9_999).contains(date.year) else {
      return Array("\(date.year)-\(date.month)-\(date.day)".utf8).withUnsafeBufferPointer(body)
    }
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 24) { text in
      var end = 0
      func appendDigits(_ value: Int64, _ width: Int, _ separator: Unicode.Scalar) {
        var rest = value
        for index in (end..<end + width).reversed() {
          text[index] = UInt8(truncatingIfNeeded: 0x30 + rest % 10)
          rest /= 10
        }
        text[end + width] = UInt8(ascii: separator)
        end += width + 1
      }
      appendDigits(date.year, 4, "-")
      appendDigits(date.month, 2, "-")
      appendDigits(date.day, 2, "T")
      appendDigits(seconds / 3600, 2, ":")
      appendDigits(seconds / 60 % 60, 2, ":")
      appendDigits(seconds % 60, 2, ".")
      appendDigits(fraction, 3, "Z")
      body(UnsafeBufferPointer(rebasing: text[..<end]))
    }
  }
}

extension Timestamp {
  /// Parses an RFC 3339 time such as `2026-01-31T23:59:59.125+01:00`. A fraction of a millisecond is rounded up, so
  /// that the result is never earlier than the input.
  package init?(rfc3339 text: some StringProtocol) {
    var rest = Array(text.utf8.prefix(64))[...]
    /// Consumes a number of exactly `digits` digits from `rest`. If `separators` is given, also consumes the next
    /// character, which must be in that string. Returns nil if the input does not match or the number is outside
    /// `range`.
    func number(_ digits: Int, in range: ClosedRange<Int64>, before separators: String? = nil) -> Int64? {
      guard rest.count >= digits, rest.prefix(digits).allSatisfy({ $0 &- 0x30 < 10 }) else { return nil }
      let value = rest.prefix(digits).reduce(0) { $0 * 10 + Int64($1 - 0x30) }
      rest.removeFirst(digits)
      if let separators, rest.popFirst().map(separators.utf8.contains) != true { return nil }
      return range.contains(value) ? value : nil
    }
    guard let year = number(4, in: 1...9_999, before: "-"), let month = number(2, in: 1...12, before: "-"),
      let day = number(2, in: 1...31, before: "Tt "), let hour = number(2, in: 0...23, before: ":"),
      let minute = number(2, in: 0...59, before: ":"), let second = number(2, in: 0...60),
      case let days = CalendarDay.daysSince1970(year: year, month: month, day: day),
      CalendarDay(daysSince1970: days).day == day
    else { return nil }
    var fraction: Int64 = 0
    if rest.first == UInt8(ascii: ".") {
      let digits = rest.dropFirst().prefix { $0 &- 0x30 < 10 }
      guard !digits.isEmpty else { return nil }
      // The first three digits are the milliseconds. Pad a shorter fraction with ASCII zeros (0x30), so `.5` is 500 ms.
      fraction = (Array(digits) + [0x30, 0x30]).prefix(3).reduce(0) { $0 * 10 + Int64($1 - 0x30) }
      if digits.dropFirst(3).contains(where: { $0 != 0x30 }) { fraction += 1 }
      rest = rest[digits.endIndex...]
    }
    var offset: Int64 = 0
    guard let zone = rest.popFirst() else { return nil }
    if zone | 0x20 != UInt8(ascii: "z") {
      guard "+-".utf8.contains(zone), let hours = number(2, in: 0...23, before: ":"),
        let minutes = number(2, in: 0...59)
      else { return nil }
      offset = (hours * 60 + minutes) * (zone == UInt8(ascii: "+") ? 1 : -1)
    }
    guard rest.isEmpty, text.utf8.count <= 64 else { return nil }
    let minutes: Int64 = (days * 24 + hour) * 60 + minute - offset
    milliseconds = (minutes * 60 + second) * 1_000 + fraction
  }

  /// Returns the duration from this time to `other`, clamped to about 140 years in either direction.
  package func duration(to other: Timestamp) -> Duration {
    .milliseconds(min(max(other.milliseconds &- milliseconds, -(1 << 42)), 1 << 42))
  }
}
