import Batch
import Clockwork

extension DurableEngine {
  struct Waiter {
    let end: Int
    let then: () -> Void
  }

  /// One log on the loop's side. Guarded by: the loop's thread.
  final class Tail {
    let log: LogID
    /// Those that are in memory, which all are that are not durable.
    var bytes: LogPieces
    /// What is before it survives a crash.
    var durable: Int
    var waiters: [Waiter] = []
    /// Reads under way, which later ones wait for.
    var reads = 0
    /// `durable` when its file was last read.
    var lengthAtFileRead = 0
    /// Whether the thread that looks through memory has them.
    var isLookedAt = false
    /// The last read failed, which was told.
    var isUnreadable = false
    var place = Place.nowhere
    /// Cuts under way: until they are done nothing more is written, or they would take it with them.
    var cuts = 0
    /// Another one after each cut: a write from before says nothing of what stands there now.
    var generation: UInt64

    init(_ log: LogID, bytes: Int = 0, generation: UInt64) {
      (self.log, self.bytes, durable, self.generation) = (log, LogPieces(from: bytes), bytes, generation)
    }

    var end: Int { bytes.end }
    var isDurable: Bool { durable == end }
  }
}
