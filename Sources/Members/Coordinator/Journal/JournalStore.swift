import Batch
import Clockwork

/// The backend that makes the journal's logs durable, in files or in PostgreSQL. It commits the writes to several logs
/// together, as a group. Each log belongs to a batch or a pool (a named collection of task inputs).
///
/// Guarded by: the loop's thread. Completions are called on that thread, never before the call returns. After another
/// coordinator has taken over the journal, a store calls only the completions of commits, each with a failure.
protocol JournalStore: AnyObject {
  /// The directory from which committed bytes can be read.
  var directory: JournalDirectory { get }
  /// Once a group has reached this size, no more logs are added to it.
  var groupBytes: Int { get }
  /// Why commits would fail or stall, as far as the store can detect without being given a commit.
  var failure: JournalFailure? { get }
  /// Called when `failure` may have changed.
  var onFailureChanged: () -> Void { get set }

  /// Commits a group of writes. Each lane, and each log, has at most one group in flight at a time.
  ///
  /// - Parameter then: receives one element per write: its failure, or nil if the write is durable.
  func commit(_ group: [JournalWrite], in lane: CommitLane, _ then: @escaping ([JournalFailure?]) -> Void)
  /// Truncates a log, after all previously requested commits.
  func truncate(_ log: LogID, at offset: Int, _ then: @escaping () -> Void)
  /// Deletes the logs of a batch or a pool, after all previously requested commits.
  ///
  /// - Parameter leavesTombstone: whether to keep the batch's `ended` log as a tombstone, so that its idempotency key
  ///   is still recognized.
  func drop(_ owner: UUIDv7, leavesTombstone: Bool, _ then: @escaping () -> Void)
  /// Whether a completed `drop` failed to delete the logs, so that the next start will find them.
  func hasFailedToDrop(_ owner: UUIDv7) -> Bool
  /// See `JournalEngine.markAsIndispensable`.
  func markAsIndispensable(_ batch: UUIDv7)
  /// Saves the total time in milliseconds that coordinators have been running on this journal.
  func save(uptime: Int64)
  /// Calls `then` when all earlier requests have ended.
  func close(_ then: @escaping () -> Void)
}

extension JournalStore {
  func hasFailedToDrop(_ owner: UUIDv7) -> Bool { false }
  func markAsIndispensable(_ batch: UUIDv7) {}
}

/// An independent commit queue. Logs with large writes use the `bulk` lane, so that the few bytes of a small batch do
/// not wait for a large batch.
enum CommitLane: Int, CaseIterable { case quick, bulk }

/// Bytes to be written to one log.
struct JournalWrite: Sendable {
  let log: LogID
  /// The log's generation when the write was requested. The generation changes whenever the log is truncated.
  var generation: UInt64 = 0
  let offset: Int
  let parts: [ArraySlice<UInt8>]
  /// False if the bytes are unlikely to be read soon, so that the page cache need not keep them.
  var isCached = true
  /// Whether the write may use the disk's reserve (`JournalLimits.minFreeDiskBytes`).
  var mayUseReserve = false

  var byteCount: Int { parts.reduce(0) { $0 + $1.count } }
}

extension [JournalWrite] {
  /// For each write, whether a disk with this much free space accepts it.
  func fit(into freeBytes: Int) -> [Bool] {
    if freeBytes > reduce(JournalLimits.minFreeDiskBytes, { $0 + $1.byteCount }) { return map { _ in true } }
    let needed = filter(\.mayUseReserve).reduce(JournalLimits.minFreeReserveBytes) { $0 + $1.byteCount }
    return map { $0.mayUseReserve && freeBytes > needed }
  }
}
