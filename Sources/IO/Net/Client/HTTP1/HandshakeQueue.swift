/// Bounds concurrent TLS handshakes.
///
/// Guarded by: the loop of its client.
final class HandshakeQueue {
  private let limit: Int
  private let pools = PoolQueue()
  private var active = 0
  private var isServing = false

  init(limit: Int) { self.limit = limit }

  var isBusy: Bool { active >= ClientLimits.busyHandshakes }

  /// If this returns false, the pool is served again when its turn comes.
  func acquire(for pool: HostPool) -> Bool {
    guard pools.admits(pool, isAvailable: active < limit) else { return false }
    active += 1
    return true
  }

  func release() {
    active -= 1
    guard !exchange(&isServing, with: true) else { return }
    while active < limit, !pools.isEmpty { pools.serveNext() }
    isServing = false
  }
}
