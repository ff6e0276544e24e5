import Clockwork

/// What a server was seen to do with connections that rest between two requests. Some close each behind its answer, or
/// soon after, without saying so: what is on its way then is lost, and nobody knows whether it took effect.
struct KeepAliveHistory {
  /// Shorter rests prove nothing: the server's end may be on its way.
  private static let proof: Duration = .milliseconds(50)
  /// Common servers close after five seconds and more.
  private static let longestTrusted: Duration = .seconds(4)

  private var longestSurvived = Duration.zero
  private var shortestEnded = longestTrusted

  /// A connection is still open after such a rest.
  mutating func survived(_ rest: Duration) {
    longestSurvived = max(longestSurvived, rest)
    // It outlived what looked like the rule: the earlier end was a restart, or another machine behind the same name.
    if rest > shortestEnded { shortestEnded = min(rest * 2, Self.longestTrusted) }
  }

  /// The server has closed one.
  mutating func ended(after rest: Duration) { shortestEnded = min(shortestEnded, rest) }

  /// Whether a connection is surely alive after such a rest, for what must not be sent twice.
  func isSafe(after rest: Duration) -> Bool { longestSurvived >= Self.proof && rest < shortestEnded / 2 }
}
