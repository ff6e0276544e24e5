import Batch
import Clockwork

/// Makes logs durable: in files, or in PostgreSQL.
///
/// Guarded by: the loop's thread. Completions are called on it, never before the call returns. A store that has been
/// deposed calls only those of commits, with a failure.
protocol JournalStore: AnyObject {
  /// Where committed bytes can be read.
  var directory: JournalFolder { get }
  /// The size of a group at which no further log joins it.
  var groupBytes: Int { get }
  /// Why commits fail or stall, as far as the store knows without being given one.
  var trouble: JournalTrouble? { get }
  /// Called when `trouble` may have changed.
  var onTrouble: () -> Void { get set }

  /// A lane has one group in flight at a time, and so has a log.
  ///
  /// - Parameter then: gets for each write why it failed, or nil if it is durable.
  func commit(_ group: [JournalWrite], in lane: CommitLane, _ then: @escaping ([JournalTrouble?]) -> Void)
  /// Takes effect after all commits that were requested before.
  func truncate(_ log: LogID, at offset: Int, _ then: @escaping () -> Void)
  /// Deletes the logs of a batch or a pool, after all commits that were requested before.
  ///
  /// - Parameter leavesEnd: keeps the `ended` log, marked as gone, for the batch's idempotency key.
  func drop(_ owner: UUIDv7, leavesEnd: Bool, _ then: @escaping () -> Void)
  /// Whether a `drop` that has completed left the logs where the next start finds them.
  func hasFailedToDrop(_ owner: UUIDv7) -> Bool
  /// Remembers for how long coordinators have worked with the journal, in milliseconds.
  func keep(workedTime: Int64)
  /// Calls `then` when all earlier requests have ended.
  func close(_ then: @escaping () -> Void)
}

extension JournalStore {
  func hasFailedToDrop(_ owner: UUIDv7) -> Bool { false }
}

/// Logs with much to write have their own lane, so that the few bytes of a small batch do not wait for a large one.
enum CommitLane: Int, CaseIterable { case quick, bulk }

/// Bytes to be written to one log.
struct JournalWrite: Sendable {
  let log: LogID
  /// The log's generation when the write was requested.
  var generation: UInt64 = 0
  let offset: Int
  let parts: [ArraySlice<UInt8>]
  /// False if nobody is likely to read the bytes soon, so that the page cache need not keep them.
  var isCached = true

  var byteCount: Int { parts.reduce(0) { $0 + $1.count } }
}
