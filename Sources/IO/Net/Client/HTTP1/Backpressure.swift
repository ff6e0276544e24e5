import Clockwork
import Loop

/// Stops the HTTP client's HTTP/1.1 connection pools from starting requests while the consumer of the responses is
/// congested (has fallen behind). The client's owner reports that through `HTTPClientConfiguration.isCongested`. When
/// the congestion ends, the rate of new requests is raised gradually.
///
/// Guarded by: the client's event loop.
final class Backpressure {
  private let loop: EventLoop
  private let isCongested: @Sendable () -> Bool
  /// The pools that are waiting for permission to start a request.
  private let pools = PoolQueue()
  /// The timer that polls `isCongested` while any pool is waiting. The consumer runs on another thread, and does not
  /// notify this object when the congestion ends.
  private var timer: LoopTimer?
  private var lastPoll: Instant?
  /// The number of requests allowed per poll interval while pools are waiting. A poll that finds congestion resets it
  /// to 0, and any other poll raises it by one, up to `ClientLimits.maxStartsPerPoll`.
  private var requestsPerPoll = 0
  /// The number of requests that may still start before the next poll.
  private var allowance = Int.max

  init(on loop: EventLoop, isCongested: @escaping @Sendable () -> Bool) {
    self.loop = loop
    self.isCongested = isCongested
  }

  var isThrottling: Bool { timer != nil }
  /// Whether any pool had to wait within the last `ClientLimits.congestionCooldown`.
  var hasThrottledRecently: Bool { lastPoll.map { loop.now - $0 < ClientLimits.congestionCooldown } ?? false }

  /// Returns whether `pool` may start one request now, and if so deducts that request from `allowance`. On false, the
  /// pool is queued. When its turn comes, its `serve()` is called, which tries again to start its waiting requests.
  func admitOrEnqueue(_ pool: HTTP1ConnectionPool) -> Bool {
    if pools.admitOrEnqueue(pool, isAvailable: allowance > 0 && !isCongested()) {
      allowance -= 1
      return true
    }
    if timer == nil { schedulePoll() }
    return false
  }

  func close() {
    timer.take()?.cancel()
    pools.removeAll()
  }

  private func schedulePoll() {
    lastPoll = loop.now
    timer = loop.schedule(after: ClientLimits.congestionPollInterval) { [self] in
      requestsPerPoll = isCongested() ? 0 : min(requestsPerPoll + 1, ClientLimits.maxStartsPerPoll)
      allowance = requestsPerPoll
      for _ in 0..<requestsPerPoll where allowance > 0 { pools.serveNext() }
      timer = nil
      if pools.isEmpty {
        requestsPerPoll = 0
        allowance = .max
      } else {
        schedulePoll()
      }
    }
  }
}
