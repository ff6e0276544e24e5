import Clockwork

/// Formats numbers in human-readable form: `12,345`, `3,110/s`, `18.4 ms`, `2 min 05 s`.
enum Quantity {
  static func count(_ value: Int) -> String { value.grouped }

  /// Formats tasks per second, with one decimal below 100 and none above.
  static func rate(_ perSecond: Double) -> String {
    guard perSecond.isFinite, perSecond >= 0, perSecond < 1e15 else { return "-" }
    // 99.95 and above would round to 100.0.
    return (perSecond < 99.95 ? decimal(perSecond) : count(Int(perSecond.rounded()))) + "/s"
  }

  /// In decimal units: `512 B`, `12.3 MB`.
  static func bytes(_ count: Int) -> String {
    guard count >= 1000 else { return "\(count) B" }
    var value = Double(count) / 1000
    var units = ["kB", "MB", "GB", "TB"][...]
    while value >= 999.95, units.count > 1 {
      value = value / 1000
      units = units.dropFirst()
    }
    return "\(decimal(value)) \(units[units.startIndex])"
  }

  /// CPU cores, to a hundredth: `0.05`, `1.50`.
  static func cores(_ value: Double) -> String {
    guard value.isFinite, value >= 0, value < 1e15 else { return "-" }
    let hundredths = Int((value * 100).rounded())
    return "\(count(hundredths / 100)).\(twoDigits(hundredths % 100))"
  }

  /// Formats a latency with about three significant digits, in a suitable unit.
  static func milliseconds(_ value: Double) -> String {
    guard value.isFinite, value >= 0, value < 1e15 else { return "-" }
    if value < 1000 { return (value < 99.95 ? decimal(value) : count(Int(value.rounded()))) + " ms" }
    return value < 60_000 ? decimal(value / 1000) + " s" : span(seconds: value / 1000)
  }

  /// Formats a duration with at most two units: `0 s`, `59 s`, `1 min 00 s`, `2 h 03 min`, `3 d 04 h`.
  static func span(seconds: Double) -> String {
    guard seconds.isFinite, seconds >= 0, seconds < 1e15 else { return "-" }
    let whole = Int(seconds.rounded())
    switch whole {
    case ..<60: return "\(whole) s"
    case ..<3600: return "\(whole / 60) min \(twoDigits(whole % 60)) s"
    case ..<86_400: return "\(whole / 3600) h \(twoDigits(whole / 60 % 60)) min"
    default: return "\(whole / 86_400) d \(twoDigits(whole / 3600 % 24)) h"
    }
  }

  /// Formats an age in a single unit, such as `5 min` or `3 d`. It uses minutes up to 90 minutes, hours up to 48 hours,
  /// and days up to a year.
  static func age(seconds: Double) -> String {
    switch seconds {
    case ..<60: "\(Int(max(0, seconds))) s"
    case ..<5_400: "\(Int(seconds / 60)) min"
    case ..<172_800: "\(Int(seconds / 3600)) h"
    case ..<31_557_600: "\(Int(seconds / 86_400)) d"
    default: "\(Int(min(seconds / 31_557_600, 1e4))) y"
    }
  }

  /// Formats a value with up to three decimals and no trailing zeros, for comparison with its limit.
  static func exact(_ value: Double) -> String { value.formattedToThreeDecimals }

  static func counted(_ value: Int, _ noun: String) -> String { value.counted(noun) }

  private static func decimal(_ value: Double) -> String {
    let tenths = Int((value * 10).rounded())
    return "\(count(tenths / 10)).\(tenths % 10)"
  }

  private static func twoDigits(_ value: Int) -> String { value < 10 ? "0\(value)" : "\(value)" }
}
