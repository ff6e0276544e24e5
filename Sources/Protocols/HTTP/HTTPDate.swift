import Clockwork

/// Formats and parses HTTP dates in the IMF-fixdate format, such as `Sun, 06 Nov 1994 08:49:37 GMT` (RFC 9110, section
/// 5.6.7).
package enum HTTPDate {
  /// Returns the 29-byte date for a Unix time in seconds. The year must be between 0000 and 9999.
  package static func bytes(unixSeconds: Int64) -> [UInt8] {
    // Divide rounding toward negative infinity, so that a time before 1970 falls on the correct day.
    let days = unixSeconds >= 0 ? unixSeconds / 86_400 : (unixSeconds - 86_399) / 86_400
    let second = unixSeconds - days * 86_400
    let date = CalendarDay(daysSince1970: days)
    var bytes: [UInt8] = []
    bytes.reserveCapacity(29)
    bytes += weekdays[Int(date.weekday)].utf8
    bytes += ", ".utf8
    append(date.day, width: 2, to: &bytes)
    bytes += " \(months[Int(date.month) - 1]) ".utf8
    append(date.year, width: 4, to: &bytes)
    bytes.append(Octet.space)
    append(second / 3600, width: 2, to: &bytes)
    bytes.append(Octet.colon)
    append(second / 60 % 60, width: 2, to: &bytes)
    bytes.append(Octet.colon)
    append(second % 60, width: 2, to: &bytes)
    bytes += " GMT".utf8
    return bytes
  }

  /// Returns the Unix time of an IMF-fixdate, or nil for any other text. The two obsolete formats (RFC 850 and asctime)
  /// are not supported.
  package static func unixSeconds(_ text: String) -> Int64? {
    let bytes = Array(text.utf8)
    guard bytes.count == 29 else { return nil }
    func part(_ range: Range<Int>) -> String { String(decoding: bytes[range], as: UTF8.self) }
    guard let day = Int64(part(5..<7)), let month = months.firstIndex(of: part(8..<11)),
      let year = Int64(part(12..<16)),
      let hour = Int64(part(17..<19)), let minute = Int64(part(20..<22)), let second = Int64(part(23..<25))
    else { return nil }
    let days = CalendarDay.daysSince1970(year: year, month: Int64(month + 1), day: day)
    let seconds = days * 86_400 + hour * 3_600 + minute * 60 + second
    guard representableSeconds.contains(seconds) else { return nil }
    // The result is formatted and compared with the input. This catches what was not checked above, such as a
    // nonexistent day, a wrong weekday, wrong punctuation or a sign in place of a digit.
    return Self.bytes(unixSeconds: seconds) == bytes ? seconds : nil
  }

  /// The Unix times of the years 0000 to 9999.
  private static let representableSeconds: ClosedRange<Int64> = -62_167_219_200...253_402_300_799
  private static let weekdays = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"]
  private static let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]

  /// Appends `number` in decimal with leading zeros. `width` must be 2 or 4.
  private static func append(_ number: Int64, width: Int, to bytes: inout [UInt8]) {
    var divisor: Int64 = width == 4 ? 1000 : 10
    while divisor > 0 {
      bytes.append(Octet.zero + UInt8(truncatingIfNeeded: number / divisor % 10))
      divisor /= 10
    }
  }
}
