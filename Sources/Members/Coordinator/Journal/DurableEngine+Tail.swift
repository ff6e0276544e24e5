import Batch
import Clockwork

/// The per-log state of `DurableEngine`, which buffers appended bytes in memory until they are committed to storage.
extension DurableEngine {
  /// A callback to run once the log is durable up to the offset `end`.
  struct Waiter {
    let end: Int
    /// Whether the callback of a later cumulative waiter replaces this one.
    let isCumulative: Bool
    let then: () -> Void
  }

  /// The in-memory end of one log, and the state of its reads and writes.
  ///
  /// Guarded by: the loop's thread.
  final class Tail {
    let log: LogID
    /// The log's most recent bytes, which include all bytes that are not durable yet.
    var bytes: LogPieces
    /// The offset up to which the log survives a crash.
    var durableEnd: Int
    var waiters: [Waiter] = []
    /// The number of reads in progress. Later reads queue up after them.
    var reads = 0
    /// The length of the log's file when it was last read. Writes far beyond it bypass the page cache.
    var lengthAtFileRead = 0
    /// Whether the reads in progress run on the thread for in-memory reads, instead of the thread for file reads.
    var usesMemoryReader = false
    /// Whether the last read failed. Consecutive failures are logged only once.
    var isUnreadable = false
    var commitState = CommitState.idle
    /// The number of truncations in progress. Writes are suspended until they finish, because a truncation would remove
    /// the newly written bytes.
    var truncations = 0
    /// Changes with each truncation, so that the completion of an earlier write does not mark newer bytes as durable.
    var generation: UInt64
    /// The number of callers that let the log use the disk's reserve.
    var reserveGrants = 0

    init(_ log: LogID, bytes: Int = 0, generation: UInt64) {
      self.log = log
      self.bytes = LogPieces(from: bytes)
      durableEnd = bytes
      self.generation = generation
    }

    var end: Int { bytes.end }
    var isDurable: Bool { durableEnd == end }
    /// A batch's end always may, because it is small and makes the batch deletable.
    var mayUseReserve: Bool { reserveGrants > 0 || log.kind == .ended }
  }
}
