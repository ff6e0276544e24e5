import Clockwork

/// How gossip fails for a node that responds over HTTP.
package enum GossipSymptom: Sendable {
  /// It refutes one accusation after another.
  case accusedByPeers
  /// It does not refute, although the coordinator challenges it.
  case ignoresChallenges
}

/// The recent accusations of a node that responded all the time.
struct FalseAccusations: Sendable {
  /// Packet loss or a short stall explains fewer.
  private static let notableCount = 3

  /// Consecutive ones, each within the lifetime of the one before.
  private var refuted = 0
  private var refutedUntil = Instant.zero
  private var ignoredUntil = Instant.zero

  mutating func recordRefuted(at now: Instant, lifetime: Duration) {
    (refuted, refutedUntil) = (now < refutedUntil ? refuted + 1 : 1, now + lifetime)
  }

  mutating func recordIgnored(at now: Instant, lifetime: Duration) { ignoredUntil = now + lifetime }

  func symptom(at now: Instant) -> GossipSymptom? {
    if now < ignoredUntil { return .ignoresChallenges }
    return now < refutedUntil && refuted >= Self.notableCount ? .accusedByPeers : nil
  }
}
