import Batch
import JSON
import Net

/// The journal's size compared with its `StorageLimit`, as shown in the metrics, on the dashboard and in the
/// status of a stalled batch.
struct StorageUsage {
  private let limit: Int
  /// Bytes that retention may not delete.
  private let running: Int
  /// Bytes of ended batches.
  private let finished: Int
  /// The part of `finished` that retention keeps because it is unread.
  private let unread: Int

  init(of journal: Journal, limit: Int, unreadBytes: Int) {
    self.limit = limit
    running = journal.activeFootprint.stored + journal.deadLetterBytes
    finished = journal.byteCount - running
    unread = unreadBytes
  }

  func write(into metrics: inout MetricsWriter) {
    metrics.gauge("ignareo_storage_limit_bytes", "The size in --keep, or the usable disk space if that is less.", limit)
    metrics.gauge("ignareo_stored_bytes", "Size of batches and pools. Retention may delete only `finished` ones.") {
      $0.sample(running, ["state": "running"])
      $0.sample(finished, ["state": "finished"])
    }
    metrics.gauge("ignareo_unread_bytes", "Size of the finished batches that retention keeps as unread.", unread)
  }

  func write(into object: inout JSONWriter) {
    if limit < Retention.forever.bytes { object.member("limit_bytes", limit) }
    object.member("running_bytes", running)
    object.member("finished_bytes", finished)
    object.member("unread_bytes", unread)
  }
}
