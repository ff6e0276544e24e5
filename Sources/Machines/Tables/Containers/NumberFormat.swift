import Clockwork

/// The number format of a cell in an .xlsx workbook. A workbook stores dates, times and durations as numbers of days,
/// so only the format shows whether `45000` is an amount or the date 2023-03-15.
///
/// When a cell is converted to text, dates, leading zeros and percentages are kept. Rounding, currencies and thousands
/// separators are not applied, because they would lose digits or depend on the locale.
enum NumberFormat: Equatable {
  /// A number, padded with zeros to at least these digit counts before and after the point.
  case decimal(integerDigits: Int, fractionDigits: Int, isPercent: Bool)
  case date(showsTime: Bool)
  case time
  /// Elapsed time, whose hours may exceed 24.
  case duration

  static let general = decimal(integerDigits: 1, fractionDigits: 0, isPercent: false)

  /// Creates the format for a built-in format ID, as listed in ECMA-376, part 1, section 18.8.30. The IDs fall into
  /// numbers with two decimals, percentages, dates, times and durations. All others are treated as plain numbers.
  init(builtIn id: Int) {
    switch id {
    case 2, 4, 7, 8, 39, 40, 43, 44: self.init(code: "0.00")
    case 9: self.init(code: "0%")
    case 10: self.init(code: "0.00%")
    case 14...17, 27...31, 34...36, 50...58: self = .date(showsTime: false)
    case 22: self = .date(showsTime: true)
    case 18...21, 32, 33, 45, 47: self = .time
    case 46: self = .duration
    default: self = .general
    }
  }

  /// Parses a format code, such as `0.00%`, `yyyy-mm-dd` or `[h]:mm`. In a code, `y`, `d`, `h` and `s` stand for year,
  /// day, hour and second. `m` is the month, or the minute if the code also shows a time. Each `0` is a digit that is
  /// always shown.
  init(code: String) {
    let symbols = Self.symbols(of: code.lowercased().replacing("general", with: ""))
    let showsTime = symbols.contains("h") || symbols.contains("s")
    if symbols.contains("[") {
      self = .duration
    } else if symbols.contains("y") || symbols.contains("d") || symbols.contains("m") && !showsTime {
      self = .date(showsTime: showsTime)
    } else if showsTime {
      self = .time
    } else if symbols.contains("e") || symbols.contains("/") {
      // Scientific notation (`0.00E+00`) and fractions (`# ?/?`) are shown as plain numbers.
      self = .general
    } else {
      let integer = symbols.prefix { $0 != "." }
      self = .decimal(
        integerDigits: min(30, max(1, integer.count { $0 == "0" })),
        fractionDigits: min(30, symbols[integer.endIndex...].count { $0 == "0" }), isPercent: symbols.contains("%"))
    }
  }

  /// Returns the symbols of a format code that affect the value, without literal text, colors and locales. Only the
  /// part before the first `;` is read, which is the format for positive numbers. An elapsed time unit, such as `[h]`,
  /// becomes a single `[`.
  private static func symbols(of code: String) -> String {
    var symbols = ""
    var remaining = code[...]
    while let symbol = remaining.popFirst(), symbol != ";" {
      switch symbol {
      // These three take the next character as a literal, as spacing or as padding.
      case "\\", "_", "*": remaining = remaining.dropFirst()
      case "\"": remaining = remaining.drop { $0 != "\"" }.dropFirst()
      case "[":
        let inside = remaining.prefix { $0 != "]" }
        if !inside.isEmpty, inside.allSatisfy("hms".contains) { symbols.append("[") }
        remaining = remaining[inside.endIndex...].dropFirst()
      default: symbols.append(symbol)
      }
    }
    return symbols
  }

  /// Formats a cell's value.
  ///
  /// - Parameters:
  ///   - stored: the number as stored in the file. It is returned unchanged if the format cannot show it.
  ///   - uses1904: whether the workbook counts days from 1904 instead of 1900.
  func text(of stored: String, uses1904: Bool) -> String {
    if case .decimal(let integerDigits, let fractionDigits, let isPercent) = self {
      guard var number = DecimalDigits(stored) else { return stored }
      if isPercent { number.point += 2 }
      return number.text(integerDigits, fractionDigits) + (isPercent ? "%" : "")
    }
    // The number counts days, and its fraction is the time of day. Day 2,958,465 is 9999-12-31, the last that Excel
    // shows.
    guard let days = Double(stored), days >= 0, days < 2_958_466 else { return stored }
    let milliseconds = Int((days * 86_400_000).rounded())
    let (day, time) = milliseconds.quotientAndRemainder(dividingBy: 86_400_000)
    if self == .duration { return Self.clock(milliseconds) }
    // A value below one day has no date. The exception is a date format in the 1904 system, where day 0 is January 1.
    if day == 0, self == .time || !uses1904 { return Self.clock(time) }
    // Convert to days since 1970-01-01, which is day 24,107 in the 1904 system and day 25,569 in the 1900 system. The
    // 1900 system counts a February 29, 1900 (day 60), which did not exist, so the offset is one less before that day.
    let date = !uses1904 && day == 60 ? "1900-02-29" : Self.date(day - (uses1904 ? 24_107 : day < 60 ? 25_568 : 25_569))
    return time == 0 && self == .date(showsTime: false) ? date : "\(date)T\(Self.clock(time))"
  }

  /// Formats milliseconds as `hh:mm:ss`, with a fraction only if it is not zero.
  private static func clock(_ milliseconds: Int) -> String {
    let (seconds, fraction) = milliseconds.quotientAndRemainder(dividingBy: 1_000)
    return "\(padded(seconds / 3_600, 2)):\(padded(seconds / 60 % 60, 2)):\(padded(seconds % 60, 2))"
      + (fraction == 0 ? "" : ".\(padded(fraction, 3))")
  }

  private static func date(_ unixDay: Int) -> String {
    let date = CalendarDay(daysSince1970: Int64(unixDay))
    return "\(date.year)-\(padded(Int(date.month), 2))-\(padded(Int(date.day), 2))"
  }

  private static func padded(_ number: Int, _ width: Int) -> String {
    let digits = String(number)
    return String(repeating: "0", count: max(0, width - digits.count)) + digits
  }
}

/// A number as decimal digits, so that formatting it involves no binary rounding.
private struct DecimalDigits {
  /// Spreadsheets store 17 digits and show 15: 0.1 + 0.2 is stored as 0.30000000000000004.
  private static let precision = 15

  private let isNegative: Bool
  /// The digit values, without leading and trailing zeros.
  private var digits: [UInt8]
  /// The position of the decimal point, as an index into `digits`. It may be out of range: 0.05 has the digits `[5]`
  /// and the point -1, and 500 has the same digits and the point 3.
  var point: Int

  init?(_ text: String) {
    isNegative = text.hasPrefix("-")
    // Split off the exponent at `e` or `E`.
    let parts = text.utf8.dropFirst(isNegative ? 1 : 0).split(omittingEmptySubsequences: false) { $0 | 0x20 == 0x65 }
    let halves = parts[0].split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
    let all = halves.joined().map { $0 &- 0x30 }
    guard parts.count <= 2, halves.count <= 2, !all.isEmpty, all.allSatisfy({ $0 < 10 }),
      let exponent = parts.count == 2 ? Int(Substring(parts[1])) : 0, (-40...40).contains(exponent)
    else { return nil }
    digits = Array(all.drop { $0 == 0 })
    // Move the point by the exponent, and left by the number of leading zeros that were dropped.
    point = halves[0].count + exponent - (all.count - digits.count)
    // The digits of a long integer, such as an ID, are all kept.
    if digits.count > max(point, Self.precision) { round(to: max(point, Self.precision)) }
    while digits.last == 0 { digits.removeLast() }
  }

  /// Rounds half up to `count` significant digits.
  private mutating func round(to count: Int) {
    let carries = digits[count] >= 5
    digits.removeSubrange(count...)
    guard carries else { return }
    while digits.last == 9 { digits.removeLast() }
    if digits.isEmpty {
      digits = [1]
      point = point + 1
    } else {
      digits[digits.count - 1] += 1
    }
  }

  /// Formats the number, padded with zeros to at least these digit counts before and after the point.
  func text(_ integerDigits: Int, _ fractionDigits: Int) -> String {
    let point = digits.isEmpty ? 0 : point
    var text = isNegative && !digits.isEmpty ? "-" : ""
    for index in min(0, point - integerDigits)..<max(digits.count, point + fractionDigits) {
      if index == point { text += "." }
      text += String(digits.indices.contains(index) ? digits[index] : 0)
    }
    return text
  }
}
