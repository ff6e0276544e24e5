/// Limits the number of concurrent TLS handshakes, and queues the connection pools that are waiting to start one.
///
/// Guarded by: the client's event loop.
final class HandshakeQueue {
  private let limit: Int
  private let pools = PoolQueue()
  private var activeCount = 0
  /// Whether `release()` is serving the queue. A pool that is being served may call `release()` again, which must not
  /// recurse.
  private var isServing = false

  init(limit: Int) { self.limit = limit }

  /// Whether enough handshakes are in progress to saturate a CPU. This threshold is far below `limit`.
  var isBusy: Bool { activeCount >= ClientLimits.busyHandshakeThreshold }

  /// Acquires a handshake slot for `pool`. If this returns false, the pool is queued, and its `serve()` is called when
  /// its turn comes.
  func acquire(for pool: HTTP1ConnectionPool) -> Bool {
    guard pools.admits(pool, isAvailable: activeCount < limit) else { return false }
    activeCount += 1
    return true
  }

  func release() {
    activeCount -= 1
    guard !exchange(&isServing, with: true) else { return }
    while activeCount < limit, !pools.isEmpty { pools.serveNext() }
    isServing = false
  }
}
