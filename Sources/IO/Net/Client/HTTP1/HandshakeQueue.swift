/// Limits the number of an HTTP client's concurrent TLS handshakes, and queues the HTTP/1.1 connection pools that are
/// waiting to start one. A slot is the permission to run one handshake.
///
/// Guarded by: the client's event loop.
final class HandshakeQueue {
  private let limit: Int
  private let pools = PoolQueue()
  private var activeCount = 0
  /// Whether `release()` is serving the waiting pools, that is, letting each try again to connect. A pool may call
  /// `release()` while it is being served. That nested call only frees its slot, and leaves the serving to the outer
  /// call.
  private var isServing = false

  init(limit: Int) { self.limit = limit }

  /// Whether so many handshakes are in progress that the CPU is presumed saturated. The threshold for this is far below
  /// `limit`.
  var isBusy: Bool { activeCount >= ClientLimits.busyHandshakeThreshold }

  /// Acquires a handshake slot for `pool`, and returns true. If no slot is free or other pools are ahead in the queue,
  /// it returns false instead. The pool is then queued, and its `serve()` is called when its turn comes.
  func acquire(for pool: HTTP1ConnectionPool) -> Bool {
    guard pools.admitOrEnqueue(pool, isAvailable: activeCount < limit) else { return false }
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
