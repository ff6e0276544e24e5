import Clockwork

/// How gossip fails for a node that responds over HTTP.
package enum GossipSymptom: Sendable {
  /// Other nodes accuse the node repeatedly, and it refutes each accusation.
  case accusedByPeers
  /// The node does not refute an accusation, although the coordinator challenges it (sends it the accusation).
  case ignoresChallenges
}

/// Tracks recent false accusations of one node: gossip reported the node as suspect or dead, although it kept
/// responding over HTTP. A node refutes an accusation by announcing that it is alive.
struct FalseAccusations: Sendable {
  /// The number of refuted accusations that counts as a symptom. Packet loss or a short stall can explain fewer.
  private static let notableCount = 3

  /// The number of consecutive refuted accusations, each within `lifetime` of the previous one.
  private var refutedCount = 0
  /// When `refutedCount` expires.
  private var refutedUntil = Instant.zero
  /// When the `ignoresChallenges` symptom expires.
  private var ignoredUntil = Instant.zero

  mutating func recordRefuted(at now: Instant, lifetime: Duration) {
    refutedCount = now < refutedUntil ? refutedCount + 1 : 1
    refutedUntil = now + lifetime
  }

  mutating func recordIgnored(at now: Instant, lifetime: Duration) { ignoredUntil = now + lifetime }

  func symptom(at now: Instant) -> GossipSymptom? {
    if now < ignoredUntil { return .ignoresChallenges }
    return now < refutedUntil && refutedCount >= Self.notableCount ? .accusedByPeers : nil
  }
}
