import Batch
import JSON
import Net

/// The journal's size compared with its `StorageLimit`, as shown in the metrics, on the dashboard and in the
/// status of a stalled batch.
struct StorageUsage {
  private let limit: Int
  /// Bytes that retention may not delete.
  private let running: Int
  /// Bytes of ended batches, which retention may delete.
  private let finished: Int

  /// - Parameter unreadBytes: the size of the ended batches that retention may not delete either.
  init(of journal: Journal, limit: Int, unreadBytes: Int) {
    self.limit = limit
    running = journal.activeFootprint.stored + journal.deadLetterBytes + unreadBytes
    finished = journal.byteCount - running
  }

  func write(into metrics: inout MetricsWriter) {
    metrics.gauge("ignareo_storage_limit_bytes", "The size in --keep, or the usable disk space if that is less.", limit)
    metrics.gauge("ignareo_stored_bytes", "Size of batches and pools. Retention may delete only `finished` ones.") {
      $0.sample(running, ["state": "running"])
      $0.sample(finished, ["state": "finished"])
    }
  }

  func write(into object: inout JSONWriter) {
    if limit < Retention.forever.bytes { object.member("limit_bytes", limit) }
    object.member("running_bytes", running)
    object.member("finished_bytes", finished)
  }
}
