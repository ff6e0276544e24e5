import Clockwork

/// An estimate of a server's keep-alive timeout, from how long it has kept idle connections open.
///
/// Some servers close every connection right after the response without sending `Connection: close`. A request that is
/// in flight at that moment is lost, and the client cannot know whether it took effect.
struct KeepAliveHistory {
  /// How long a connection must stay open while idle to prove that the server supports keep-alive. Before that, the
  /// server may already have closed it, with the FIN still in flight.
  private static let minConclusiveIdleTime: Duration = .milliseconds(50)
  /// The upper bound on the estimate. Common servers have a keep-alive timeout of five seconds or more.
  private static let maxTimeoutEstimate: Duration = .seconds(4)

  private var longestIdleTime = Duration.zero
  private var estimatedTimeout = maxTimeoutEstimate

  /// Records that a connection is still open after being idle for the given time.
  mutating func recordStillOpen(_ idleTime: Duration) {
    longestIdleTime = max(longestIdleTime, idleTime)
    // This connection outlived the estimate, so the close that lowered the estimate was not a keep-alive timeout of
    // this server. It came from a restart, or from another server with the same host name.
    if idleTime > estimatedTimeout { estimatedTimeout = min(idleTime * 2, Self.maxTimeoutEstimate) }
  }

  /// Records that the server closed a connection after it had been idle for the given time.
  mutating func recordServerClose(after idleTime: Duration) { estimatedTimeout = min(estimatedTimeout, idleTime) }

  /// Returns whether a connection that has been idle for the given time is safe to reuse for a request that must not be
  /// resent.
  func isSafeToReuse(after idleTime: Duration) -> Bool {
    longestIdleTime >= Self.minConclusiveIdleTime && idleTime < estimatedTimeout / 2
  }
}
