import Batch
import Clockwork
import JSON
import Messages

/// Writes the parts of a batch's JSON status that do not depend on the coordinator's state. `BatchRenderer` writes the
/// complete document.
enum BatchDocument {
  /// The `state` field. A batch that is being cancelled is `running` until its last task has ended.
  static func state(of batch: BatchRecord) -> String {
    batch.outcome.map { $0.progress.isCancelled ? "cancelled" : "done" } ?? "running"
  }

  /// Writes the number of tasks in each state.
  static func write(_ counts: TaskCounts, into object: inout JSONWriter) {
    object.member("ok", counts.ok)
    object.member("error", counts.error)
    object.member("cancelled", counts.cancelled)
    object.member("unknown", counts.unknown)
    object.member("running", counts.running)
    object.member("queued", counts.waiting)
  }

  /// A placeholder document for an ended batch whose record currently cannot be read from disk.
  static func unreadable(_ id: UUIDv7) -> [UInt8] {
    // A UUIDv7 starts with its creation time (RFC 9562, section 5.7).
    let createdAt = Timestamp(milliseconds: Int64(id.high >> 16)).rfc3339
    var writer = JSONWriter()
    writer.object {
      $0.member("id", id.text)
      $0.member("state", "done")
      $0.member("open", false)
      for count in ["total", "ok", "error", "cancelled", "unknown", "running", "queued", "retried", "hedged"] {
        $0.member(count, 0)
      }
      $0.member("damaged", true)
      $0.member("damage", "its completion record cannot be read: its counts are unknown")
      $0.member("rate_per_s", 0)
      $0.member("eta_s", 0)
      $0.member("created_at", createdAt)
      $0.member("finished_at", createdAt)
      $0.object("nodes") { _ in }
      $0.object("duration_ms") { writeDurations(Histogram(), into: &$0) }
    }
    return writer.bytes
  }

  /// Writes percentiles in milliseconds. The histogram holds microseconds.
  static func writeDurations(_ durations: Histogram, into writer: inout JSONWriter) {
    for (name, quantile) in [("p50", 0.5), ("p90", 0.9), ("p99", 0.99), ("max", 1.0)] {
      writer.key(name)
      if let value = durations.quantile(quantile) { writer.double(Double(value) / 1_000) } else { writer.null() }
    }
  }

  /// Returns the tasks completed per second (`rate`) and the estimated seconds remaining (`left`). `left` is nil if
  /// there is no basis for an estimate.
  static func throughput(of batch: BatchRecord, _ progress: BatchProgress, at now: Instant) -> (
    rate: Double, left: Double?
  ) {
    let rate: Double
    if let outcome = batch.outcome {
      let span = Double(outcome.finishedAt.milliseconds - batch.createdAt.milliseconds) / 1_000
      rate = Double(batch.total) / max(span, 0.001)
    } else {
      rate = batch.rate(at: now)
    }
    let remainingTasks = progress.counts.waiting + progress.counts.running
    // Under a rate limit, nothing is running for most of the time.
    let isAdvancing = progress.counts.running > 0 || progress.waitingFor == .limit
    // The seconds remaining: 0 if no task remains, an estimate while tasks are completing, and otherwise nil.
    let time = remainingTasks == 0 ? 0 : rate > 0 && isAdvancing ? Double(remainingTasks) / rate : nil
    // Round both values to one decimal place.
    return ((rate * 10).rounded() / 10, time.map { ($0 * 10).rounded() / 10 })
  }
}
