import Clockwork

/// An estimate of a server's keep-alive timeout, from how long it has kept idle connections open.
///
/// Some servers close every connection right after the response without sending `Connection: close`. A request that is
/// in flight at that moment is lost, and the client cannot know whether it took effect.
struct KeepAliveHistory {
  /// The idle time that shows that the server supports keep-alive. After a shorter time, its FIN may still be in
  /// flight.
  private static let proof: Duration = .milliseconds(50)
  /// The upper bound on the estimate. Common servers have a keep-alive timeout of five seconds or more.
  private static let longestTrusted: Duration = .seconds(4)

  private var longestSurvived = Duration.zero
  private var shortestEnded = longestTrusted

  /// Records that a connection is still open after being idle for the given time.
  mutating func survived(_ rest: Duration) {
    longestSurvived = max(longestSurvived, rest)
    // The connection outlived the estimated timeout, so the earlier close was due to a restart or to another server
    // with the same host name.
    if rest > shortestEnded { shortestEnded = min(rest * 2, Self.longestTrusted) }
  }

  /// Records that the server closed a connection after it had been idle for the given time.
  mutating func ended(after rest: Duration) { shortestEnded = min(shortestEnded, rest) }

  /// Returns whether a connection that has been idle for the given time is safe to reuse for a request that must not be
  /// resent.
  func isSafe(after rest: Duration) -> Bool { longestSurvived >= Self.proof && rest < shortestEnded / 2 }
}
