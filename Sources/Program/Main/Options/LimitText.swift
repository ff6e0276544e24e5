import Clockwork
import Flags
import JSON
import Messages

/// Converts between the flags `--limit` and `--outage-timeout` and a limit in the API's JSON.
enum LimitText {
  static let outageFlag = Flag(
    "outage-timeout", .value("TIME"),
    "with an auto limit: how long tasks wait for a host that is down, such as 90 (seconds) or 2h (default 10min)")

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
      do throws(TaskLimit.SyntaxError) { return try TaskLimit(parsing: text) } catch {
        throw flags.error("limit", error.message(quoting: Table.printable(text)))
      }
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

  private static func outageTimeout(_ flags: ScannedFlags) throws(UsageError) -> Duration? {
    guard let text = flags.text("outage-timeout") else { return nil }
    let digits = text.prefix { !$0.isLetter }
    guard let number = Double(digits),
      let unit = digits == text ? 1 : TaskLimit.secondsPerUnit[text[digits.endIndex...]],
      TaskLimit.outageSecondsRange.contains(number * unit)
    else {
      throw flags.error(
        "outage-timeout", "'\(Table.printable(text))' is not a time from 0.001s to 720h, such as 90, 10min or 2h")
    }
    return .seconds(number * unit)
  }
}
