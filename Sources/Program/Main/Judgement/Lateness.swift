import JSON

/// How far a batch fell behind the rate or the start times that it was given.
///
/// Durations leave out waits in Ignareo's own queues, so a load test sees a stalled server only here once all its
/// connections are taken (coordinated omission).
struct Lateness {
  /// A rate is missed if the batch took longer than planned by both of these.
  private static let tolerance = (milliseconds: 250.0, share: 0.05)

  /// Nil if the batch had neither a rate nor start times.
  private(set) var milliseconds: Double?
  private(set) var notes: [String] = []

  /// - Parameter limit: in the API's form.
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
    let behind = max(0, span - 1_000 * intervals / rate)
    milliseconds = max(milliseconds ?? 0, behind)
    // Together with another bound, a rate is a ceiling and not a target.
    guard limit?.members?.count == 1, behind > max(Self.tolerance.milliseconds, span * Self.tolerance.share) else {
      return
    }
    notes.append(
      "the rate was missed: \(Quantity.rate(1_000 * intervals / span)) instead of \(Quantity.exact(rate))/s, "
        + "\(Quantity.milliseconds(behind)) behind at the end. The server stalled or asked to wait, or "
        + "--connections-per-host is too low; durations do not include that wait")
  }
}
