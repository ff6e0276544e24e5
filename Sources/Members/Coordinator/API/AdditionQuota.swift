import Batch
import Net

/// Rejects additions to open batches (those that accept more tasks after their submission) and pools (named collections
/// of input items) before they fill the journal. Retention frees space by deleting ended batches, but cannot delete
/// running ones. The quota therefore leaves space for the results of accepted tasks, and for other users' batches.
///
/// A `Footprint` is the journal space that data uses, plus the space reserved for its future results.
///
/// Guarded by: the loop's thread.
final class AdditionQuota {
  private let journal: Journal
  /// 15/16 of the retention size limit (`--keep`), in bytes.
  private let maxBytes: Int
  /// A batch or pool smaller than this is not what filled the journal, so additions to it are always admitted.
  private let exemptBytes: Int
  /// Admitted requests that are not committed yet. The journal writes a large request in several steps, so a part of it
  /// may be counted twice for a while, which errs on the safe side.
  private var uncommitted = Footprint.zero

  init(journal: Journal, retention: Retention) {
    self.journal = journal
    maxBytes = retention.bytes - retention.bytes / 16
    exemptBytes = retention.bytes / 64
  }

  /// Whether the request fits in the quota, along with all data that retention may not delete
  /// (`journal.activeFootprint`) and the other uncommitted requests. An empty request is always admitted, and so is an
  /// addition to a batch or pool that is smaller than `exemptBytes`.
  ///
  /// - Parameter heldBytes: the current size of the batch or pool that the request adds to.
  func admits(_ request: Footprint, heldBytes: @autoclosure () -> Int) -> Bool {
    request == .zero || (journal.activeFootprint + uncommitted + request).total <= maxBytes || heldBytes() < exemptBytes
  }

  /// Counts an admitted request against the quota. Call `release` once the request is committed or has failed.
  func reserve(_ request: Footprint) { uncommitted += request }
  func release(_ request: Footprint) { uncommitted -= request }

  /// The error for a request that exceeds the quota. It reuses the code `full` of a full coordinator, which clients
  /// already retry. The `instance` field distinguishes the two errors.
  static func refusal(instance: String, fix: String) -> Problem {
    Problem(
      status: 503, code: "full", title: "The storage limit is nearly reached; nothing was stored",
      detail: "Running batches and pools, with the results that they will still write, would exceed 15/16 of --keep. "
        + "Retry when tasks have finished, raise --keep, or \(fix).", instance: instance, retryAfter: 10)
  }
}
