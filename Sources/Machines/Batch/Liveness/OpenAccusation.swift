import Clockwork

/// A suspicion, or the death that follows it, until the node refutes.
struct OpenAccusation: Sendable {
  private static let challengeInterval = Duration.seconds(1)
  /// Packet loss explains a shorter wait for a refutation.
  private static let notableWait = Duration.seconds(5)

  private let since: Instant
  private var challenges = 0
  private var nextChallenge: Instant
  /// Nil until gossip declares the node dead.
  private var expiry: Instant?
  private(set) var hasAlwaysResponded = true

  init(at now: Instant) { (since, nextChallenge) = (now, now) }

  var nextReview: Instant { min(nextChallenge, expiry ?? nextChallenge) }

  mutating func recordDeath(at now: Instant) { expiry = expiry ?? now + AccusationReview.refutationLimit }

  mutating func recordSilence() { hasAlwaysResponded = false }

  func hasExpired(at now: Instant) -> Bool { expiry.map { $0 <= now } ?? false }

  /// Whether the node runs, and challenges evidently do not get through.
  func ignoresChallenges(at now: Instant) -> Bool { hasAlwaysResponded && now - since >= Self.notableWait }

  func state(isResponding: Bool, at now: Instant) -> AccusationReview.State {
    if isResponding, !hasExpired(at: now) { return .alive }
    return expiry == nil ? .suspect : .dead
  }

  /// - Returns: the number of the challenge that is due, from 1; nil if none is.
  mutating func takeChallenge(at now: Instant) -> Int? {
    guard nextChallenge <= now else { return nil }
    (challenges, nextChallenge) = (challenges + 1, now + Self.challengeInterval)
    return challenges
  }
}
