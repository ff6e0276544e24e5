import Clockwork

/// A gossip report that a node is suspect or dead, which the node has not yet refuted by announcing that it is alive.
/// The coordinator periodically challenges the node (sends it the accusation) to prompt a refutation.
struct OpenAccusation: Sendable {
  private static let challengeInterval = Duration.seconds(1)
  /// How long a refutation must be missing before the node counts as ignoring challenges. Packet loss can explain a
  /// shorter wait.
  private static let notableWait = Duration.seconds(5)

  private let since: Instant
  private var challenges = 0
  private var nextChallenge: Instant
  /// The deadline for refuting. Nil until gossip declares the node dead.
  private var expiry: Instant?
  /// Whether the node has responded to the coordinator's HTTP polls throughout the accusation.
  private(set) var hasAlwaysResponded = true

  init(at now: Instant) {
    since = now
    nextChallenge = now
  }

  var nextReview: Instant { min(nextChallenge, expiry ?? nextChallenge) }

  mutating func recordDeath(at now: Instant) { expiry = expiry ?? now + AccusationReview.refutationLimit }

  mutating func recordSilence() { hasAlwaysResponded = false }

  func hasExpired(at now: Instant) -> Bool { expiry.map { $0 <= now } ?? false }

  /// Whether the node is running, but challenges evidently do not reach it.
  func ignoresChallenges(at now: Instant) -> Bool { hasAlwaysResponded && now - since >= Self.notableWait }

  func state(isResponding: Bool, at now: Instant) -> AccusationReview.State {
    if isResponding, !hasExpired(at: now) { return .alive }
    return expiry == nil ? .suspect : .dead
  }

  /// - Returns: the number of the challenge that is due, counting from 1, or nil if none is due.
  mutating func takeChallenge(at now: Instant) -> Int? {
    guard nextChallenge <= now else { return nil }
    challenges = challenges + 1
    nextChallenge = now + Self.challengeInterval
    return challenges
  }
}
