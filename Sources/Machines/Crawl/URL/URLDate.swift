import HTTP
import Messages

/// The first date in a URL, and a hash of the URL without its dates. A crawl uses these to detect endless calendars.
struct URLDate {
  /// Four-digit numbers outside this range are more often ids.
  private static let years = 1800...2199
  /// Words that select a calendar's view, and so are left out of `subject`.
  private static let viewWords: Set = [
    "y", "m", "d", "w", "year", "month", "week", "day", "date", "yearly", "monthly", "weekly", "daily", "view",
  ]
  private static let exportWords: Set = ["ics", "ical", "icalendar"]

  let year: Int
  /// A hash that is the same for URLs that differ only in dates and views, such as `/events/2031/5` and
  /// `/events/day/2031-05-12`.
  let subject: UInt64
  /// How many of the URL's numbers may be parts of a date. The URL of a day has more than that of its month.
  let precision: Int
  /// Whether the URL names an iCalendar file.
  private(set) var isExport = false

  /// Nil without a date such as `2031/5`, `2031-05`, `20310512`, `year=2031` or `y=2031`.
  init?(_ url: CrawlURL) {
    guard url.pathAndQuery.contains(where: \.isDigit) else { return nil }
    let text = PercentEncoding.decoded(url.pathAndQuery, plusIsSpace: false)
    guard let year = Self.yearOfFirstDate(in: text) else { return nil }
    var subject = TaskKey.Builder(url.originBytes)
    var precision = 0
    var rest = text[...]
    func isLetter(_ byte: UInt8) -> Bool { byte.isLetter || byte >= 0x80 }
    while let start = rest.firstIndex(where: { $0.isDigit || isLetter($0) }) {
      let isNumber = rest[start].isDigit
      let word = rest[start...].prefix { isNumber ? $0.isDigit : isLetter($0) }
      rest = rest[word.endIndex...]
      if isNumber, word.count <= 2 || word.count == 4 && Self.years.contains(Self.number(word)) {
        precision += 1
      } else if isNumber, Self.isCompactDate(word) {
        // A date such as `20310512` has a year, a month and a day.
        precision += 3
      } else if !Self.viewWords.contains(word.lowercased) {
        for byte in word { subject.append(byte) }
        subject.append(.slash)
        isExport = isExport || Self.exportWords.contains(word.lowercased)
      }
    }
    self.year = year
    self.subject = subject.hash
    self.precision = precision
  }

  private static func yearOfFirstDate(in text: [UInt8]) -> Int? {
    var rest = text[...]
    while let start = rest.firstIndex(where: \.isDigit) {
      let digits = rest[start...].prefix(while: \.isDigit)
      rest = rest[digits.endIndex...]
      let year = number(digits.prefix(4))
      if isCompactDate(digits) { return year }
      guard digits.count == 4, years.contains(year) else { continue }
      if let separator = rest.first, "/-_.".utf8.contains(separator), isMonth(rest.dropFirst().prefix(while: \.isDigit))
      {
        return year
      }
      guard text[..<start].last == .equals else { continue }
      let nameStart = text[..<(start - 1)].lastIndex { !$0.isLetter }.map { $0 + 1 } ?? 0
      let name = text[nameStart..<(start - 1)].lowercased
      if name == "y" || name.hasSuffix("year") { return year }
    }
    return nil
  }

  private static func isCompactDate(_ digits: ArraySlice<UInt8>) -> Bool {
    digits.count == 8 && years.contains(number(digits.prefix(4))) && isMonth(digits.dropFirst(4).prefix(2))
      && number(digits.suffix(2)) <= 31
  }

  private static func number(_ digits: ArraySlice<UInt8>) -> Int { digits.reduce(0) { $0 * 10 + Int($1 - 0x30) } }

  private static func isMonth(_ digits: ArraySlice<UInt8>) -> Bool {
    digits.count <= 2 && (1...12).contains(number(digits))
  }
}
