import Batch
import Net

/// Refuses tasks for open batches and items for pools before they fill the store, so that accepted tasks have space
/// for their results, and other users for their batches.
///
/// Guarded by: the loop's thread.
final class AdditionQuota {
  private let journal: Journal
  private let limit: Int
  /// A batch or pool that holds less has not filled the store, and its producer is not refused.
  private let exemptBytes: Int
  /// The journal takes several turns to write a large request. Counting it twice meanwhile is the safer error.
  private var uncommitted = Footprint.zero

  init(journal: Journal, keep: Retention) {
    (self.journal, limit, exemptBytes) = (journal, keep.bytes - keep.bytes / 16, keep.bytes / 64)
  }

  /// - Parameter heldBytes: of the batch or the pool that the request adds to.
  func admits(_ request: Footprint, heldBytes: @autoclosure () -> Int) -> Bool {
    request == .zero || (journal.running + uncommitted + request).total <= limit || heldBytes() < exemptBytes
  }

  /// Counts an admitted request until `release`, which follows its commit or its failure.
  func reserve(_ request: Footprint) { uncommitted += request }
  func release(_ request: Footprint) { uncommitted -= request }

  /// The code is that of a full coordinator, which clients already retry. `instance` tells the two apart.
  static func refusal(instance: String, fix: String) -> Problem {
    Problem(
      status: 503, code: "full", title: "The storage limit is nearly reached; nothing was stored",
      detail: "Running batches and pools, with the results that they will still write, would exceed 15/16 of --keep. "
        + "Retry when tasks have finished, raise --keep, or \(fix).", instance: instance, retryAfter: 10)
  }
}
