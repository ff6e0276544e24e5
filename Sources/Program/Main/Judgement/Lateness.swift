import JSON

/// Measures how far a batch lagged behind its requested rate or start times.
///
/// Task durations exclude the time spent in Ignareo's own queues. So once all connections are busy, a stalled server
/// shows up in a load test only as lateness (coordinated omission).
struct Lateness {
  /// The rate counts as missed only if the lag exceeds both this many milliseconds and this fraction of the time
  /// between the first and last start.
  private static let tolerance = (milliseconds: 250.0, share: 0.05)

  /// The largest lag; nil if the batch had neither a rate nor start times.
  private(set) var milliseconds: Double?
  /// Messages for the user about the lag.
  private(set) var notes: [String] = []

  /// - Parameter limit: the batch's rate and concurrency limit as API JSON, such as `{"rate_per_s":5}`.
  init(_ starts: StartSpan?, summary: JSONValue, limit: JSONValue?) {
    if let worst = summary["late"]?["max_ms"]?.double {
      milliseconds = worst
      let count = summary["late"]?["count"]?.int ?? 0
      notes.append(
        count == 0
          ? "all requests were sent within \(Quantity.milliseconds(worst)) of their time"
          : "\(Quantity.counted(count, "task")) started late, by up to \(Quantity.milliseconds(worst)); limits still "
            + "apply at a start time, so use --limit none and enough --connections-per-host")
    }
    guard let rate = limit?["rate_per_s"]?.double, let starts else { return }
    let span = starts.milliseconds
    let intervals = Double(max(0, starts.attempts - 1))
    // At the requested rate, each interval between two starts takes 1/rate seconds. Any additional time is lag.
    let lag = max(0, span - 1_000 * intervals / rate)
    milliseconds = max(milliseconds ?? 0, lag)
    // If the limit has another setting, such as a concurrency, the rate is a ceiling and not a target, so it cannot be
    // missed.
    guard limit?.members?.count == 1, lag > max(Self.tolerance.milliseconds, span * Self.tolerance.share) else {
      return
    }
    notes.append(
      "the rate was missed: \(Quantity.rate(1_000 * intervals / span)) instead of \(Quantity.exact(rate))/s, "
        + "\(Quantity.milliseconds(lag)) behind at the end. The server stalled or asked to wait, or "
        + "--connections-per-host is too low; durations do not include that wait")
  }
}
