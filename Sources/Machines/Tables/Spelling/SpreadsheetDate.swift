/// Parses a date with an optional time of day, in any of the formats in which spreadsheets save dates.
struct SpreadsheetDate {
  private static let maxLength = 40
  private static let months = [
    "january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november",
    "december",
  ].map { Array($0.utf8) }

  /// The year, or zero if the text has none.
  private(set) var year = 0
  /// The month and the day. An ambiguous date is read with its day first.
  private(set) var month: Int
  private(set) var day: Int
  private(set) var secondOfDay = 0
  /// Whether the day and the month could be swapped, as in `03/04/2026`.
  private(set) var isAmbiguous = false
  /// The order of day and month, if this date proves it, as `25/04/2026` does. It applies to the file's other dates
  /// too.
  private(set) var order = DateOrder()

  init?(_ text: ArraySlice<UInt8>) {
    guard text.count <= Self.maxLength, text.contains(where: { $0 &- 0x30 < 10 }) else { return nil }
    var date = text
    if let colon = text.firstIndex(of: UInt8(ascii: ":")) {
      guard let gap = text[..<colon].lastIndex(where: " T".utf8.contains), let time = Self.seconds(text[(gap + 1)...])
      else { return nil }
      date = text[..<gap]
      secondOfDay = time
    }
    var parts = date.split(whereSeparator: "-/., ".utf8.contains)
    let isYearFirst = parts.count == 3 && parts[0].count == 4 && Self.number(parts[0]) != nil
    if parts.count == 3 {
      let digits = parts.remove(at: isYearFirst ? 0 : 2)
      guard let number = Self.number(digits), digits.count % 2 == 0 else { return nil }
      // Two-digit years below 30 are in the 2000s, which is the default in Excel and LibreOffice.
      year = digits.count == 4 ? number : number + (number < 30 ? 2_000 : 1_900)
    }
    guard parts.count == 2 else { return nil }
    switch (Self.number(parts[0]), Self.number(parts[1])) {
    case (nil, nil): return nil
    case (let number?, nil):
      day = number
      month = Self.month(named: parts[1])
    case (nil, let number?):
      day = number
      month = Self.month(named: parts[0])
    case (let first?, let second?):
      let separator = Unicode.Scalar(date[parts[0].endIndex])
      // Without a year, only a slash makes a date, because `3.4` and `3-4` may be a number and a range.
      guard separator == "/" || year != 0 && (separator == "-" || separator == ".") else { return nil }
      // A date that begins with its year has the month next, and a date with dots has the day first.
      if !isYearFirst, separator != "." {
        // A number above 12 can only be the day. If there is none, the order is unknown.
        order = first > 12 ? .dayFirst : second > 12 ? .monthFirst : []
        isAmbiguous = order.isEmpty
      }
      (day, month) = isYearFirst || order == .monthFirst ? (second, first) : (first, second)
    }
    guard (1...12).contains(month), (1...31).contains(day) else { return nil }
  }

  private static func number(_ digits: ArraySlice<UInt8>) -> Int? {
    guard (1...4).contains(digits.count), digits.allSatisfy({ $0 &- 0x30 < 10 }) else { return nil }
    return digits.reduce(0) { 10 * $0 + Int($1 - 0x30) }
  }

  /// The number of the month with this English name or abbreviation, or zero for any other word.
  private static func month(named word: ArraySlice<UInt8>) -> Int {
    months.firstIndex { word.count >= 3 && $0.starts(with: word.lazy.map { $0 | 0x20 }) }.map { $0 + 1 } ?? 0
  }

  /// Returns the seconds since midnight, or nil if the text is not a valid time of day.
  static func seconds(_ time: ArraySlice<UInt8>) -> Int? {
    guard time.prefix(3).contains(UInt8(ascii: ":")) else { return nil }
    // 0 for AM, 1 for PM, and nil for a 24-hour time.
    let half = [" AM", " PM"].firstIndex { time.suffix(3).elementsEqual($0.utf8) }
    let parts = time.dropLast(half == nil ? 0 : 3).split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
    let numbers = parts.compactMap(number)
    guard numbers.count == parts.count, (2...3).contains(parts.count), numbers.allSatisfy({ $0 < 60 }) else {
      return nil
    }
    let hour = half.map { numbers[0] % 12 + 12 * $0 } ?? numbers[0]
    return hour * 3_600 + numbers[1] * 60 + (numbers.dropFirst(2).first ?? 0)
  }
}

/// The orders of day and month that a file's dates have been seen to use.
package struct DateOrder: OptionSet, Sendable {
  package let rawValue: UInt8

  package static var dayFirst: DateOrder { DateOrder(rawValue: 1) }
  package static var monthFirst: DateOrder { DateOrder(rawValue: 2) }

  package init(rawValue: UInt8) { self.rawValue = rawValue }
}
