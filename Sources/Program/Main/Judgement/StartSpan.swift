import Clockwork
import JSON
import Loop

/// How many attempts a batch has started, and how long that took.
struct StartSpan {
  private(set) var attempts = 0
  /// From the first start to the last.
  private(set) var milliseconds = 0.0

  /// Of the whole batch; nil if no task has started.
  init?(_ batch: BatchStatus, summary: JSONValue) {
    guard let span = summary["start_span_ms"]?.double else { return nil }
    attempts = batch.ok + batch.error + batch.unknown + batch.retried
    milliseconds = span
  }

  /// Of the part of a finished batch that ran since it was resumed.
  init(_ batch: BatchStatus, since resumption: Resumption, _ client: ClusterClient) async throws(Failure) {
    // Measured back from the batch's end, because the coordinator's clock may differ from this one.
    guard let end = batch.finishedAt.flatMap({ Timestamp(rfc3339: $0) }) else { return }
    let elapsed = MonotonicClock.now - resumption.time
    var attempts = 0
    var starts: ClosedRange<Int64>?
    let reader = ResultReader(client, batch.id, after: resumption.results) { line in
      let result = JSONValue(trusted: line)
      guard let start = result["started_at"]?.string.flatMap({ Timestamp(rfc3339: $0) }),
        start.duration(to: end) <= elapsed
      else { return }
      attempts += result["attempts"]?.int ?? 1
      let time = start.milliseconds
      starts = min(time, starts?.lowerBound ?? time)...max(time, starts?.upperBound ?? time)
    }
    try await reader.read(follow: false)
    self.attempts = attempts
    milliseconds = starts.map { Double($0.upperBound - $0.lowerBound) } ?? 0
  }
}

/// When a command continued a batch that had stood still.
struct Resumption {
  let time: Instant
  /// How many results the batch had then.
  let results: Int
}
