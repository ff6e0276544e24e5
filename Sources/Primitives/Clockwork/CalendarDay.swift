/// A date in the proleptic Gregorian calendar.
package struct CalendarDay: Sendable {
  package let year: Int64
  /// The month, 1 to 12.
  package let month: Int64
  /// The day of the month, 1 to 31.
  package let day: Int64
  /// The day of the week, from 0 (Sunday) to 6 (Saturday).
  package let weekday: Int64

  /// Converts days since 1970-01-01 to a date with Howard Hinnant's `civil_from_days`. The algorithm's years start in
  /// March, so that the leap day is the last day of its year.
  package init(daysSince1970 days: Int64) {
    // An era is a 400-year cycle of 146,097 days, and 719,468 days separate 0000-03-01 from 1970-01-01.
    let (era, dayOfEra) = Self.divide(days + 719_468, by: 146_097)
    let yearOfEra = (dayOfEra - dayOfEra / 1460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
    let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
    let monthFromMarch = (5 * dayOfYear + 2) / 153
    month = monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9
    day = dayOfYear - (153 * monthFromMarch + 2) / 5 + 1
    year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0)
    // 1970-01-01 was a Thursday.
    weekday = Self.divide(days + 4, by: 7).remainder
  }

  /// Converts a date to days since 1970-01-01 with Hinnant's `days_from_civil`. The year must be at least 1. A day past
  /// the end of its month rolls over into the next month.
  package static func daysSince1970(year: Int64, month: Int64, day: Int64) -> Int64 {
    let (years, months) = month <= 2 ? (year - 1, month + 9) : (year, month - 3)
    let daysBeforeYear: Int64 = 365 * years + years / 4 - years / 100 + years / 400
    return daysBeforeYear + (153 * months + 2) / 5 + day - 719_469
  }

  /// Divides by a positive `divisor` with the quotient rounded down (floor division), so that the remainder is never
  /// negative.
  static func divide(_ value: Int64, by divisor: Int64) -> (quotient: Int64, remainder: Int64) {
    let remainder = value % divisor
    return remainder < 0 ? (value / divisor - 1, remainder + divisor) : (value / divisor, remainder)
  }
}
