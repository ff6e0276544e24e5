import Clockwork

/// The footer of a TZif file, which gives a zone's offsets after the last transition that the file lists. It is a
/// POSIX TZ string, such as `CET-1CEST,M3.5.0,M10.5.0/3`, with the extensions of RFC 9636, section 3.3.
struct ZoneRule: Sendable {
  /// The day and the local time at which the clocks change each year.
  fileprivate struct Change: Sendable {
    enum Day {
      /// `Jn`: from 1 to 365, never counting February 29.
      case julian(Int64)
      /// `n`: from 0 to 365.
      case ordinal(Int64)
      /// `Mm.w.d`. Week 5 is the month's last.
      case weekday(Int64, week: Int64, month: Int64)
    }

    let day: Day
    /// The seconds after that day's midnight, which may reach into another day.
    let time: Int64

    func localTime(in year: Int64) -> Int64 { days(in: year) * 86_400 + time }

    private func days(in year: Int64) -> Int64 {
      switch day {
      case .julian(let day) where day >= 60: return CalendarDay.daysSince1970(year: year, month: 3, day: day - 59)
      case .julian(let day): return CalendarDay.daysSince1970(year: year, month: 1, day: day)
      case .ordinal(let day): return CalendarDay.daysSince1970(year: year, month: 1, day: day + 1)
      case .weekday(let weekday, let week, let month):
        let first = CalendarDay.daysSince1970(year: year, month: month, day: 1)
        let day = first + (weekday + 7 - CalendarDay(daysSince1970: first).weekday) % 7 + (week - 1) * 7
        return CalendarDay(daysSince1970: day).month == month ? day : day - 7
      }
    }
  }

  private let standardOffset: Int64
  private var daylight: (offset: Int64, start: Change, end: Change)?

  init?(_ text: ArraySlice<UInt8>) {
    var scanner = RuleScanner(text)
    guard scanner.skipAbbreviation(), let standard = scanner.offset() else { return nil }
    standardOffset = standard
    if scanner.isAtEnd { return }
    guard scanner.skipAbbreviation(), let offset = scanner.isAt(",") ? standard + 3_600 : scanner.offset(),
      let start = scanner.change(), let end = scanner.change(), scanner.isAtEnd
    else { return nil }
    daylight = (offset, start, end)
  }

  func period(at time: Int64) -> ZoneInfo.Period {
    guard let daylight else { return ZoneInfo.Period(offset: standardOffset) }
    // A change can fall into the year before or after its own.
    let year = CalendarDay(daysSince1970: time / 86_400).year
    let changes = (year - 2...year + 2).flatMap { year in
      [
        (time: daylight.start.localTime(in: year) - standardOffset, offset: daylight.offset),
        (time: daylight.end.localTime(in: year) - daylight.offset, offset: standardOffset),
      ]
    }
    // The sort is stable, so daylight saving time that starts when that of the previous year ends is permanent.
    let sorted = changes.sorted { $0.time < $1.time }
    let current = sorted.last { $0.time <= time } ?? sorted[0]
    let end = sorted.first { $0.time > time }?.time ?? ZoneInfo.forever
    return ZoneInfo.Period(start: current.time, end: end, offset: current.offset)
  }
}

/// Reads the parts of a POSIX TZ string. A method that returns nil may have consumed input.
private struct RuleScanner {
  private var rest: ArraySlice<UInt8>

  init(_ text: ArraySlice<UInt8>) { rest = text }

  var isAtEnd: Bool { rest.isEmpty }
  func isAt(_ character: Unicode.Scalar) -> Bool { rest.first == UInt8(ascii: character) }

  /// Skips `CET` or `<+01>`.
  mutating func skipAbbreviation() -> Bool {
    let isQuoted = skip("<")
    let name = rest.prefix { isQuoted ? $0 != UInt8(ascii: ">") : ($0 | 0x20) &- 0x61 < 26 }
    rest = rest.dropFirst(name.count)
    return !name.isEmpty && (!isQuoted || skip(">"))
  }

  /// POSIX counts offsets westward, so this changes the sign.
  mutating func offset() -> Int64? { time(maxHours: 24).map(-) }

  mutating func change() -> ZoneRule.Change? {
    guard skip(","), let day = day(), let time = skip("/") ? time(maxHours: 167) : 7_200 else { return nil }
    return ZoneRule.Change(day: day, time: time)
  }

  private mutating func day() -> ZoneRule.Change.Day? {
    if skip("J") { return number(in: 1...365).map { .julian($0) } }
    guard skip("M") else { return number(in: 0...365).map { .ordinal($0) } }
    guard let month = number(in: 1...12), skip("."), let week = number(in: 1...5), skip("."),
      let weekday = number(in: 0...6)
    else { return nil }
    return .weekday(weekday, week: week, month: month)
  }

  /// Reads `[+-]h[:mm[:ss]]` as seconds.
  private mutating func time(maxHours: Int64) -> Int64? {
    let isNegative = !skip("+") && skip("-")
    guard let hours = number(in: 0...maxHours), let minutes = skip(":") ? number(in: 0...59) : 0,
      let seconds = skip(":") ? number(in: 0...59) : 0
    else { return nil }
    let total = hours * 3_600 + minutes * 60 + seconds
    return isNegative ? -total : total
  }

  private mutating func number(in range: ClosedRange<Int64>) -> Int64? {
    let digits = rest.prefix { $0 &- 0x30 < 10 }
    rest = rest.dropFirst(digits.count)
    return Int64(String(decoding: digits, as: UTF8.self)).flatMap { range.contains($0) ? $0 : nil }
  }

  private mutating func skip(_ character: Unicode.Scalar) -> Bool { isAt(character) && rest.popFirst() != nil }
}
