import Clockwork

/// The five time fields of a crontab line: minute, hour, day of the month, month, and day of the week.
package struct CronExpression: Sendable {
  package struct ParseError: Error, Equatable {
    /// What is wrong, and how to fix it.
    package let message: String
  }

  package static let maxBytes = 1_024
  private static let longestMonths: [Int64] = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]

  /// The fields, separated by single spaces.
  package let text: String
  private let minutes: CronField
  private let hours: CronField
  private let days: CronField
  private let months: CronField
  private let weekdays: CronField

  /// Refuses an expression that matches no time, so every search for a match ends.
  package init(_ source: String) throws(ParseError) {
    guard source.utf8.count <= Self.maxBytes else { throw ParseError(message: "is longer than \(Self.maxBytes) bytes") }
    let fields = source.split(whereSeparator: \.isWhitespace)
    guard fields.count == 5 else {
      throw ParseError(
        message: "needs five fields: minute, hour, day, month and weekday, as in '0 3 * * *' for 03:00 every day")
    }
    text = fields.joined(separator: " ")
    minutes = try CronField(fields[0], .minute)
    hours = try CronField(fields[1], .hour)
    days = try CronField(fields[2], .day)
    months = try CronField(fields[3], .month)
    weekdays = try CronField(fields[4], .weekday)
    let firstDay = days.first(from: 1) ?? 1
    let hasDay = zip(Int64(1)..., Self.longestMonths).contains { months.contains($0) && firstDay <= $1 }
    guard hasDay || !weekdays.isWildcard else {
      throw ParseError(message: "never fires, because none of its months has a day \(firstDay)")
    }
  }

  /// Whether the hour is `*`. Such an expression also matches in an hour that a clock change repeats.
  var isHourly: Bool { hours.isWildcard }

  /// The first local time that matches, and is not earlier than `start`. It is at most eight years away, which is the
  /// longest wait for a February 29.
  func firstMatch(from start: Int64) -> Int64 {
    var (day, minute) = ((max(0, start) + 59) / 60).quotientAndRemainder(dividingBy: 1_440)
    while true {
      let date = CalendarDay(daysSince1970: day)
      if matches(date), let match = firstMinute(from: minute) { return (day * 1_440 + match) * 60 }
      // Every month has 28 days.
      day += months.contains(date.month) ? 1 : max(1, 29 - date.day)
      minute = 0
    }
  }

  /// The last local time from `start` to `end` that matches. The cost grows with the number of matches.
  func lastMatch(from start: Int64, through end: Int64) -> Int64? {
    var last: Int64?
    while case let match = firstMatch(from: last.map { $0 + 1 } ?? start), match <= end { last = match }
    return last
  }

  private func matches(_ date: CalendarDay) -> Bool {
    guard months.contains(date.month) else { return false }
    let hasDay = days.contains(date.day)
    // Sunday is both 0 and 7.
    let hasWeekday = weekdays.contains(date.weekday) || weekdays.contains(date.weekday + 7)
    return days.isWildcard || weekdays.isWildcard ? hasDay && hasWeekday : hasDay || hasWeekday
  }

  /// The first minute of a day that matches, and is not earlier than `start`.
  private func firstMinute(from start: Int64) -> Int64? {
    let hour = start / 60
    if hours.contains(hour), let minute = minutes.first(from: start % 60) { return hour * 60 + minute }
    guard let later = hours.first(from: hour + 1), let minute = minutes.first(from: 0) else { return nil }
    return later * 60 + minute
  }
}
