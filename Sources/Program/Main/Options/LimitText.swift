import Clockwork
import Flags
import JSON
import Messages

extension AnyFlag {
  static let limit = Flag(
    "limit", .value("LIMIT", parse: LimitText.limit),
    "for each host of the tasks' URLs (or each key, if they have one), across all nodes: \(TaskLimit.syntaxExamples)",
    group: .common, rank: 3, env: .read)
  static let outageTimeout = Flag(
    "outage-timeout",
    .value("TIME", expecting: "a time from 0.001s to 720h, such as 90, 10min or 2h", parse: LimitText.time),
    "with an auto limit: how long tasks wait for a host that is down, such as 90 (seconds) or 2h (default 10min)",
    group: .failures, rank: 2, env: .read)
}

/// Converts between the flags `--limit` and `--outage-timeout` and a limit in the API's JSON.
enum LimitText {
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

  static func limit(_ text: String) throws(UsageError) -> TaskLimit {
    do { return try TaskLimit(parsing: text) } catch { throw UsageError(error.message(quoting: text)) }
  }

  /// Converts limits to the API's form, applying `--outage-timeout`. `none` becomes null.
  ///
  /// - Parameter outageTimeout: the default of `--outage-timeout`.
  static func values(_ limits: [TaskLimit], _ flags: ScannedFlags, outageTimeout: Duration? = nil) throws(UsageError)
    -> [JSONValue]
  {
    let timeout = try flags[.outageTimeout]
    guard timeout == nil || limits.contains(where: \.isAuto) else {
      throw flags.error(.outageTimeout, "applies only to the limit auto; set that with --limit")
    }
    return limits.map { limit in
      var limit = limit
      if limit.isAuto { limit.outageTimeout = timeout ?? outageTimeout }
      return limit == TaskLimit() ? .null : .object { limit.write(into: &$0) }
    }
  }

  fileprivate static func time(_ text: String) -> Duration? {
    let digits = text.prefix { !$0.isLetter }
    guard let number = Double(digits),
      let unit = digits == text ? 1 : TaskLimit.secondsPerUnit[text[digits.endIndex...]]
    else { return nil }
    return TaskLimit.outageSecondsRange.contains(number * unit) ? .seconds(number * unit) : nil
  }
}
