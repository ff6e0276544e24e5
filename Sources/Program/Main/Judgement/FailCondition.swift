import Flags
import JSON
import Messages

/// One `--fail-if` condition, such as `error>1%`. It is evaluated against the batch's final statistics.
struct FailCondition: Equatable {
  /// The metric to compare. The raw value is its name on the command line.
  enum Measure: String, CaseIterable {
    /// Task counts. `unknown` tasks have no known outcome, and `failed` is the sum of `error`, `cancelled` and
    /// `unknown`. `hedged` counts second copies of running tasks.
    case ok, error, cancelled, unknown, failed, retried, hedged
    /// Percentiles and the maximum of the task durations.
    case p50, p90, p99, max
    /// The throughput, the delay relative to the requested rate or start times, and the number of warnings.
    case rate, late, warnings
  }

  enum Comparison: String, CaseIterable {
    // Two-character operators come first, because parsing matches by prefix and `>` is a prefix of `>=`.
    case atLeast = ">="
    case atMost = "<="
    case notEqual = "!="
    case equals = "=="
    case above = ">"
    case below = "<"
    case equal = "="

    func holds(_ left: Double, _ right: Double) -> Bool {
      switch self {
      case .atLeast: left >= right
      case .atMost: left <= right
      case .notEqual: left != right
      case .equals, .equal: left == right
      case .above: left > right
      case .below: left < right
      }
    }
  }

  enum Unit: Equatable {
    case tasks, percent, milliseconds, perSecond
  }

  /// The condition as the user wrote it, without spaces.
  let text: String
  let measure: Measure
  let comparison: Comparison
  /// The threshold, measured in `unit`.
  let limit: Double
  let unit: Unit

  /// - Throws: `UsageError`, with a message that shows the correct syntax.
  init(_ text: String) throws(UsageError) {
    let compact = text.filter { $0 != " " }
    self.text = compact
    guard let operatorIndex = compact.firstIndex(where: "<>=!".contains) else { throw Self.withoutComparison(compact) }
    let name = compact[..<operatorIndex].lowercased()
    let remainder = compact[operatorIndex...]
    for (wrong, right) in ["=>": ">=", "=<": "<="] where remainder.hasPrefix(wrong) {
      throw UsageError("'\(compact)': write it as '\(name)\(right)\(remainder.dropFirst(2))'")
    }
    guard let comparison = Comparison.allCases.first(where: { remainder.hasPrefix($0.rawValue) }) else {
      throw UsageError("'\(compact)' is not a valid operator; use >, >=, <, <=, == or !=, as in 'error>1%'")
    }
    guard let measure = Measure(rawValue: name) else { throw Self.unknown(name) }
    self.measure = measure
    self.comparison = comparison
    (limit, unit) = try Self.limit(remainder.dropFirst(comparison.rawValue.count), of: measure, comparison)
  }

  /// Whether even a flawless batch meets this condition, as with `error<1%`. The user then probably wrote a success
  /// criterion, as the thresholds of other tools expect, instead of a failure criterion.
  var isMetByHealthyBatch: Bool {
    switch measure {
    case .ok, .rate: false
    case .error, .cancelled, .unknown, .failed, .retried, .hedged, .warnings, .p50, .p90, .p99, .max, .late:
      limit > 0 && [.below, .atMost].contains(comparison)
    }
  }
}

// MARK: Parsing

extension FailCondition {
  /// Returns the error for a condition without an operator, which an unquoted `>` or `<` in a shell can cause.
  private static func withoutComparison(_ text: String) -> UsageError {
    guard Measure(rawValue: text.lowercased()) != nil else {
      return UsageError("'\(text)' is not a valid condition, such as 'error>1%', 'p99>500ms' or 'rate<100/s'")
    }
    return UsageError(
      "'\(text)' has no comparison. The shell treats > and < as redirections: use quotes, as in '\(text)>…'")
  }

  /// Returns the error for an unknown metric, with the closest valid name if there is one.
  private static func unknown(_ name: String) -> UsageError {
    let all = Measure.allCases.map(\.rawValue)
    // The coordinator records only p50, p90, p99 and the maximum.
    if name.hasPrefix("p"), name.dropFirst().first?.isNumber == true || name.hasPrefix("p(") {
      return UsageError("'\(name)' is not measured; use p50, p90, p99 or max")
    }
    let hint =
      NearestName.of(name, among: all).map { "did you mean \($0)?" } ?? "known: \(all.joined(separator: ", "))"
    return UsageError("unknown metric '\(name)'; \(hint)")
  }

  /// Parses the threshold that follows the operator. Converts durations to milliseconds, and rates to tasks per second.
  private static func limit(
    _ text: Substring, of measure: Measure, _ comparison: Comparison
  ) throws(UsageError) -> (Double, Unit) {
    let digits = text.prefix { $0.isASCII && $0.isNumber || $0 == "." }
    let unit = text[digits.endIndex...]
    func syntaxError(_ example: String) -> UsageError {
      UsageError("'\(measure)\(comparison.rawValue)\(text)': write it as '\(measure)\(comparison.rawValue)\(example)'")
    }
    // A decimal comma, as in `0,5%`, needs a point instead.
    if unit.first == "," { throw syntaxError(String(text.map { $0 == "," ? "." : $0 })) }
    let number = Double(digits)
    func example(_ defaultNumber: String, _ unit: String) -> String {
      (number == nil ? defaultNumber : String(digits)) + unit
    }
    switch measure {
    case .ok, .error, .cancelled, .unknown, .failed, .retried, .hedged, .warnings:
      guard let number, ["", "%"].contains(unit) else { throw syntaxError(example("1", "%")) }
      return (number, unit == "%" ? .percent : .tasks)
    case .p50, .p90, .p99, .max, .late:
      guard let number, let factor = ["ms": 1, "s": 1000, "min": 60_000][unit] as Double? else {
        throw syntaxError(example("500", "ms"))
      }
      return (number * factor, .milliseconds)
    case .rate:
      guard let number, let divisor = ["/s": 1, "/min": 60][unit] as Double? else {
        throw syntaxError(example("100", "/s"))
      }
      return (number / divisor, .perSecond)
    }
  }
}

// MARK: Evaluation

extension FailCondition {
  struct Verdict: Equatable {
    /// Whether the condition holds or could not be measured. Either fails the command.
    let hasFailed: Bool
    /// The measured value, formatted with enough precision to show why the condition did or did not hold.
    let measured: String
  }

  func verdict(on batch: BatchStatus) -> Verdict {
    // If every task failed, durations are misleading, because a refused connection fails faster than any server
    // responds.
    if unit == .milliseconds, measure != .late, batch.ok == 0, batch.error > 0 {
      return Verdict(hasFailed: true, measured: "not measured: every task failed")
    }
    guard let value = value(in: batch) else {
      if measure == .late {
        return Verdict(hasFailed: true, measured: "not measured: needs run or submit, with a rate or a start time")
      }
      // A threshold that could not be measured counts as violated, so that it never passes silently.
      return Verdict(hasFailed: true, measured: "not measured: no task has run")
    }
    return Verdict(hasFailed: comparison.holds(value, limit), measured: formatted(value, batch))
  }

  /// Returns the batch's value of the metric in `unit`; nil if it was not measured.
  private func value(in batch: BatchStatus) -> Double? {
    if let count = count(in: batch) {
      guard unit == .percent else { return Double(count) }
      return batch.total == 0 ? 0 : Double(100 * count) / Double(batch.total)
    }
    return switch measure {
    case .p50: batch.duration?.p50
    case .p90: batch.duration?.p90
    case .p99: batch.duration?.p99
    case .max: batch.duration?.max
    case .late: batch.lateMilliseconds
    default: batch.ratePerSecond
    }
  }

  /// Returns the batch's value of a metric that is a count; nil for durations and rates.
  private func count(in batch: BatchStatus) -> Int? {
    switch measure {
    case .ok: batch.ok
    case .error: batch.error
    case .cancelled: batch.cancelled
    case .unknown: batch.unknown
    case .failed: batch.notOK
    case .retried: batch.retried
    case .hedged: batch.hedged
    case .warnings: batch.warnings.total + batch.outputWarnings.total
    case .p50, .p90, .p99, .max, .rate, .late: nil
    }
  }

  private func formatted(_ value: Double, _ batch: BatchStatus) -> String {
    switch unit {
    case .tasks: "\(Quantity.count(Int(value))) of \(Quantity.count(batch.total))"
    case .percent:
      "\(Quantity.exact(value))% (\(Quantity.count(count(in: batch) ?? 0)) of \(Quantity.count(batch.total)))"
    case .milliseconds: "\(Quantity.exact(value)) ms"
    case .perSecond: "\(Quantity.exact(value))/s"
    }
  }
}
