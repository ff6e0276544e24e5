import Clockwork
import Loop

/// Pools that take turns at a shared resource, one request per turn.
///
/// Guarded by: the loop of its client.
final class PoolQueue {
  @exclusivity(unchecked) private var waiting = FIFO<HostPool>()
  private var members: Set<ObjectIdentifier> = []
  /// The pool that is being served, until it has used its turn.
  private var current: HostPool?

  var isEmpty: Bool { waiting.isEmpty }

  /// Whether the pool may use the resource now. If not, it is queued.
  func admits(_ pool: HostPool, isAvailable: Bool) -> Bool {
    if isAvailable, waiting.isEmpty || current === pool {
      current = nil
      return true
    }
    if members.insert(ObjectIdentifier(pool)).inserted { waiting.append(pool) }
    return false
  }

  func serveNext() {
    guard let pool = waiting.popFirst() else { return }
    members.remove(ObjectIdentifier(pool))
    current = pool
    pool.serve()
    current = nil
  }

  func removeAll() { (waiting, members) = (FIFO(), []) }
}
