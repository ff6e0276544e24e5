import Clockwork

/// A parser for the date in a cookie's `Expires` attribute (RFC 6265, section 5.1.1).
///
/// Servers use many formats, so the tokens for the time, day, month and year may come in any order. All other tokens,
/// such as weekdays and time zones, are ignored. The time is always interpreted as UTC.
enum CookieDate {
  /// Parses the date in `range`. Returns nil if the time, day, month or year is missing, if the year is before 1601, or
  /// if the date does not exist (such as February 30).
  static func parse(_ bytes: Span<UInt8>, _ range: Range<Int>) -> Timestamp? {
    var parts = Parts()
    var index = range.lowerBound
    while index < range.upperBound {
      let start = index
      while index < range.upperBound, !isDelimiter(bytes[index]) { index += 1 }
      if index > start { parts.consume(bytes, start..<index) }
      index += 1
    }
    return parts.timestamp
  }

  private static func isDelimiter(_ byte: UInt8) -> Bool {
    switch byte {
    case 0x09, 0x20...0x2f, 0x3b...0x40, 0x5b...0x60, 0x7b...0x7e: true
    default: false
    }
  }

  /// The date fields found so far.
  private struct Parts {
    /// The time of day, in seconds since midnight.
    var time: Int64?
    var day: Int64?
    var month: Int64?
    var year: Int64?

    /// Assigns the token to the first missing field whose format it matches.
    mutating func consume(_ bytes: Span<UInt8>, _ token: Range<Int>) {
      if time == nil, let time = Self.time(bytes, token) {
        self.time = time
      } else if day == nil, let day = Self.number(bytes, token, digits: 1...2) {
        self.day = day
      } else if month == nil, let month = Self.month(bytes, token) {
        self.month = month
      } else if year == nil, let year = Self.number(bytes, token, digits: 2...4) {
        self.year = year < 70 ? 2000 + year : year < 100 ? 1900 + year : year
      }
    }

    var timestamp: Timestamp? {
      guard let time, let day, let month, let year, year >= 1601 else { return nil }
      // This is Howard Hinnant's `days_from_civil` algorithm, in which years begin in March.
      let years = month < 3 ? year - 1 : year
      let months = month < 3 ? month + 9 : month - 3
      let days = 365 * years + years / 4 - years / 100 + years / 400 + (153 * months + 2) / 5 + day - 719_469
      let date = CalendarDay(daysSince1970: days)
      guard date.day == day, date.month == month else { return nil }
      return Timestamp(milliseconds: (days * 86_400 + time) * 1000)
    }

    /// Parses a time such as `8:49:37` into seconds since midnight. Characters after the digits of the seconds are
    /// ignored.
    private static func time(_ bytes: Span<UInt8>, _ token: Range<Int>) -> Int64? {
      var seconds: Int64 = 0
      var start = token.lowerBound
      for unit in 0..<3 {
        var end = start
        while end < token.upperBound, Octet.isDigit(bytes[end]) { end += 1 }
        guard let part = number(bytes, start..<end, digits: 1...2), part < (unit == 0 ? 24 : 60) else { return nil }
        seconds = seconds * 60 + part
        guard unit == 2 || end < token.upperBound && bytes[end] == Octet.colon else { return nil }
        start = end + 1
      }
      return seconds
    }

    /// Parses the leading digits of the token as a decimal number. Returns nil if the number of digits is outside the
    /// range `digits`.
    private static func number(_ bytes: Span<UInt8>, _ token: Range<Int>, digits: ClosedRange<Int>) -> Int64? {
      var number: Int64 = 0
      var index: Int = token.lowerBound
      while index < token.upperBound, Octet.isDigit(bytes[index]) {
        guard index - token.lowerBound < digits.upperBound else { return nil }
        number = number * 10 + Int64(bytes[index] - Octet.zero)
        index += 1
      }
      return index - token.lowerBound >= digits.lowerBound ? number : nil
    }

    private static let months: [StaticString] = [
      "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec",
    ]

    private static func month(_ bytes: Span<UInt8>, _ token: Range<Int>) -> Int64? {
      guard token.count >= 3 else { return nil }
      let index = months.firstIndex { bytes.equals($0, in: token.lowerBound..<token.lowerBound + 3) }
      return index.map { Int64($0 + 1) }
    }
  }
}
