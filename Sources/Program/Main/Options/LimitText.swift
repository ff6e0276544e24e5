import Clockwork
import Flags
import JSON
import Messages

/// Parses and formats the value of `--limit`: `none`, or a comma-separated list of a rate, a concurrency and `auto` (a
/// limit that adapts to the host's capacity).
enum LimitText {
  static let syntaxExamples = "20/s, 500/min, 100/h, 2 (at once), 20/s,2, auto, auto,20/s (a ceiling) or none"
  static let outageFlag = Flag(
    "outage-timeout", .value("TIME"),
    "with an auto limit: how long tasks wait for a host that is down, such as 90 (seconds) or 2h (default 10min)")

  /// The seconds per time unit.
  private static let units: [Substring: Double] = ["s": 1, "m": 60, "min": 60, "h": 3_600]

  /// Formats a limit for the user.
  ///
  /// - Parameter json: the limit as API JSON; null means no limit.
  static func formatted(_ json: JSONValue, separator: String = " and ") -> String {
    var limit = TaskLimit()
    limit.ratePerSecond = json["rate_per_s"]?.double
    limit.concurrency = json["concurrency"]?.int
    limit.isAuto = json["auto"]?.bool == true
    return limit.formatted(separator: separator)
  }

  /// Converts values of `--limit` to the API's form, applying `--outage-timeout`. `none` becomes null.
  static func values(_ texts: [String], _ flags: ScannedFlags) throws(UsageError) -> [JSONValue] {
    let limits = try texts.map { text throws(UsageError) in
      guard let limit = parse(text) else {
        throw flags.error("limit", "'\(Table.printable(text))' is not a valid limit; use \(syntaxExamples)")
      }
      guard TaskLimit.rateRange.contains(limit.ratePerSecond ?? 1) else {
        throw flags.error("limit", "the rate must be from 0.036/h to 1000000/s")
      }
      return limit
    }
    let timeout = try outageTimeout(flags)
    guard timeout == nil || limits.contains(where: \.isAuto) else {
      throw flags.error("outage-timeout", "applies only to the limit auto; set that with --limit")
    }
    return limits.map { limit in
      var limit = limit
      if limit.isAuto { limit.outageTimeout = timeout }
      return limit == TaskLimit() ? .null : .object { limit.write(into: &$0) }
    }
  }

  private static func parse(_ text: String) -> TaskLimit? {
    var limit = TaskLimit()
    if text == "none" { return limit }
    for word in text.split(separator: ",", omittingEmptySubsequences: false) {
      let parts = word.split(separator: "/", omittingEmptySubsequences: false)
      if word == "auto", !limit.isAuto {
        limit.isAuto = true
      } else if limit.concurrency == nil, let number = Int(word), number > 0 {
        limit.concurrency = number
      } else if limit.ratePerSecond == nil, parts.count == 2, let count = Double(parts[0]), let unit = units[parts[1]],
        count / unit > 0
      {
        limit.ratePerSecond = count / unit
      } else {
        return nil
      }
    }
    return limit
  }

  private static func outageTimeout(_ flags: ScannedFlags) throws(UsageError) -> Duration? {
    guard let text = flags.text("outage-timeout") else { return nil }
    let digits = text.prefix { !$0.isLetter }
    guard let number = Double(digits), let unit = digits == text ? 1 : units[text[digits.endIndex...]],
      TaskLimit.outageSecondsRange.contains(number * unit)
    else {
      throw flags.error(
        "outage-timeout", "'\(Table.printable(text))' is not a time from 0.001s to 720h, such as 90, 10min or 2h")
    }
    return .seconds(number * unit)
  }
}
