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
  private let retention: BatchRetention
  /// Admitted requests that are not committed yet. The journal writes a large request in several steps, so a part of it
  /// may be counted twice for a while, which errs on the safe side.
  private var uncommitted = Footprint.zero

  init(journal: Journal, retention: BatchRetention) {
    self.journal = journal
    self.retention = retention
  }

  /// Whether the request fits into 15/16 of the `StorageLimit`, along with all data that retention may not delete and
  /// the other uncommitted requests. An empty request is always admitted, and so is an addition to a batch or pool that
  /// is too small to be what filled the journal.
  ///
  /// - Parameters:
  ///   - heldBytes: the current size of the batch, queue or pool that the request adds to.
  ///   - isRetry: whether the tasks are dead letters. Those then do not count, because adding them frees their space.
  func admits(_ request: Footprint, heldBytes: @autoclosure () -> Int, isRetry: Bool = false) -> Bool {
    let limit = retention.limit.bytes
    let kept = retention.protectedBytes + (isRetry ? 0 : journal.deadLetterBytes)
    let needed = (journal.activeFootprint + uncommitted + request).total + kept
    return request == .zero || needed <= limit - limit / 16 || heldBytes() < limit / 64
  }

  /// Counts an admitted request against the quota. Call `release` once the request is committed or has failed.
  func reserve(_ request: Footprint) { uncommitted += request }
  func release(_ request: Footprint) { uncommitted -= request }

  /// The error for a request that exceeds the quota. It reuses the code `full` of a full coordinator, which clients
  /// already retry. The `instance` field distinguishes the two errors.
  func refusal(instance: String, fix: String) -> Problem {
    let limit = retention.limit
    let advice = retention.advice
    let problem = Problem(
      status: 503, code: "full", title: "The storage limit is nearly reached; nothing was stored",
      detail: "Running batches and pools, with the results that they will still write, would exceed 15/16 of "
        + "\(limit.name).",
      instance: instance, retryAfter: 10)
    let retry = "\(advice.isEmpty ? "Retry" : "Or retry") when tasks have finished, \(limit.remedy), or \(fix)"
    return QueueAdvice.append(advice + [retry], to: problem)
  }
}
