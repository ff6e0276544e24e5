import Clockwork

/// How long a server was seen to keep idle connections open. Some close each one right after its response without
/// announcing it. A request that is in flight then is lost, and the client cannot know whether it took effect.
struct KeepAliveHistory {
  /// A shorter idle time proves nothing, because the server's FIN may be in flight.
  private static let proof: Duration = .milliseconds(50)
  /// Common servers close after five seconds and more.
  private static let longestTrusted: Duration = .seconds(4)

  private var longestSurvived = Duration.zero
  private var shortestEnded = longestTrusted

  /// A connection is still open after being idle for so long.
  mutating func survived(_ rest: Duration) {
    longestSurvived = max(longestSurvived, rest)
    // It outlived what looked like the rule: the earlier end was a restart, or another machine behind the same name.
    if rest > shortestEnded { shortestEnded = min(rest * 2, Self.longestTrusted) }
  }

  /// The server has closed one.
  mutating func ended(after rest: Duration) { shortestEnded = min(shortestEnded, rest) }

  /// Whether a connection is surely alive after so long, for a request that must not be resent.
  func isSafe(after rest: Duration) -> Bool { longestSurvived >= Self.proof && rest < shortestEnded / 2 }
}
