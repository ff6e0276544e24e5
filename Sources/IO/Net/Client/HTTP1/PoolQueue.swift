import Clockwork
import Loop

/// A round-robin queue of connection pools that are waiting for a shared resource. Each turn admits one request.
///
/// Guarded by: the client's event loop.
final class PoolQueue {
  @exclusivity(unchecked) private var waiting = FIFO<HTTP1ConnectionPool>()
  /// The identities of the pools in `waiting`, so that no pool is queued twice.
  private var waitingIDs: Set<ObjectIdentifier> = []
  /// The pool whose turn it is; nil once it has used that turn.
  private var current: HTTP1ConnectionPool?

  var isEmpty: Bool { waiting.isEmpty }

  /// Returns whether `pool` may use the resource now. If not, the pool is queued.
  func admits(_ pool: HTTP1ConnectionPool, isAvailable: Bool) -> Bool {
    if isAvailable, waiting.isEmpty || current === pool {
      current = nil
      return true
    }
    if waitingIDs.insert(ObjectIdentifier(pool)).inserted { waiting.append(pool) }
    return false
  }

  /// Dequeues the first pool and gives it a turn: while its `serve()` runs, `admits` lets it go ahead of the queue
  /// once.
  func serveNext() {
    guard let pool = waiting.popFirst() else { return }
    waitingIDs.remove(ObjectIdentifier(pool))
    current = pool
    pool.serve()
    current = nil
  }

  func removeAll() {
    waiting = FIFO()
    waitingIDs = []
  }
}
