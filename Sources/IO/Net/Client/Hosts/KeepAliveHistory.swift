import Clockwork

/// An estimate of a server's keep-alive timeout, from how long it has kept idle connections open.
///
/// Some servers close every connection right after the response without sending `Connection: close`. If the client has
/// already sent its next request on that connection, the request is lost, and the client cannot know whether it took
/// effect. A request that must not be resent therefore reuses a connection only if this history shows that it is safe.
struct KeepAliveHistory {
  /// How long a connection must stay open while idle to prove that the server supports keep-alive. A shorter time
  /// proves nothing, because the server may already have closed the connection, with its FIN still in flight.
  private static let minConclusiveIdleTime: Duration = .milliseconds(50)
  /// The initial value and upper bound of the estimate. It is just below five seconds, because common servers have a
  /// keep-alive timeout of at least that long.
  private static let maxTimeoutEstimate: Duration = .seconds(4)

  private var longestIdleTime = Duration.zero
  private var estimatedTimeout = maxTimeoutEstimate

  /// Records that a connection is still open after being idle for the given time.
  mutating func recordStillOpen(_ idleTime: Duration) {
    longestIdleTime = max(longestIdleTime, idleTime)
    // If this connection outlived the estimate, the estimate is too low. `recordServerClose` may have lowered it for a
    // close that was not a keep-alive timeout of this server, such as a restart, or a close by another server with the
    // same host name.
    if idleTime > estimatedTimeout { estimatedTimeout = min(idleTime * 2, Self.maxTimeoutEstimate) }
  }

  /// Records that the server closed a connection after it had been idle for the given time.
  mutating func recordServerClose(after idleTime: Duration) { estimatedTimeout = min(estimatedTimeout, idleTime) }

  /// Returns whether a request that must not be resent may use a connection that has been idle for `idleTime`. The
  /// server must be known to support keep-alive, and `idleTime` must be less than half of the estimated timeout.
  func isSafeToReuse(after idleTime: Duration) -> Bool {
    longestIdleTime >= Self.minConclusiveIdleTime && idleTime < estimatedTimeout / 2
  }
}
