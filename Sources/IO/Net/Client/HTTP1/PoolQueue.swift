import Clockwork
import Loop

/// A round-robin queue of HTTP connection pools that are waiting for a shared resource. For example, `HandshakeQueue`
/// limits concurrent TLS handshakes, and queues here the pools that want to start one. The pools take turns, and in
/// each turn a pool may use the resource for one request.
final class PoolQueue {
  @exclusivity(unchecked) private var waiting = FIFO<HTTP1ConnectionPool>()
  /// The identities of the pools in `waiting`, so that no pool is queued twice.
  private var waitingIDs: Set<ObjectIdentifier> = []
  /// The pool whose turn it is; nil once it has used that turn.
  private var current: HTTP1ConnectionPool?

  var isEmpty: Bool { waiting.isEmpty }

  /// Returns true if `pool` may use the resource now: the resource is available, and either it is this pool's turn or
  /// no pool is waiting. This uses up the turn. In every other case, enqueues the pool and returns false.
  func admitOrEnqueue(_ pool: HTTP1ConnectionPool, isAvailable: Bool) -> Bool {
    if isAvailable, waiting.isEmpty || current === pool {
      current = nil
      return true
    }
    if waitingIDs.insert(ObjectIdentifier(pool)).inserted { waiting.append(pool) }
    return false
  }

  /// Dequeues the first pool and calls its `serve()`, which tries to start the pool's queued requests. During that call
  /// it is the pool's turn: `admitOrEnqueue` lets it go ahead of the waiting pools once.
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
