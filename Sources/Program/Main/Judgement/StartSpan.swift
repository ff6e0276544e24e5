import Clockwork
import IgnareoClient
import JSON
import Loop

/// The number of attempts that a batch started and the time over which it started them, used to compute the achieved
/// rate.
struct StartSpan {
  private(set) var attempts = 0
  /// The time from the first start to the last.
  private(set) var milliseconds = 0.0

  /// Measures the whole batch. Returns nil if no task has started.
  init?(_ batch: BatchStatus, summary: JSONValue) {
    guard let span = summary["start_span_ms"]?.double else { return nil }
    attempts = batch.ok + batch.error + batch.unknown + batch.retried
    milliseconds = span
  }

  /// Measures only the part of a finished batch that ran after it was resumed.
  init(_ batch: BatchStatus, since resumption: Resumption, _ client: ClusterClient) async throws(Failure) {
    // Locate the resumption relative to the batch's end, because the coordinator's clock may differ from the local
    // clock.
    guard let end = batch.finishedAt.flatMap({ Timestamp(rfc3339: $0) }) else { return }
    let elapsed = MonotonicClock.now - resumption.time
    var attempts = 0
    var starts: ClosedRange<Int64>?
    let reader = ResultReader(client.coordinator, batch.id, after: resumption.resultCount) { line in
      let result = JSONValue(trusted: line)
      guard let start = result["started_at"]?.string.flatMap({ Timestamp(rfc3339: $0) }),
        // Count only the tasks that started after the resumption.
        start.duration(to: end) <= elapsed
      else { return }
      attempts += result["attempts"]?.int ?? 1
      let time = start.milliseconds
      starts = min(time, starts?.lowerBound ?? time)...max(time, starts?.upperBound ?? time)
    }
    try await client.read(reader, follow: false)
    self.attempts = attempts
    milliseconds = starts.map { Double($0.upperBound - $0.lowerBound) } ?? 0
  }
}

/// The point at which a command resumed a paused or interrupted batch.
struct Resumption {
  let time: Instant
  /// The number of results that the batch had at that time.
  let resultCount: Int
}
