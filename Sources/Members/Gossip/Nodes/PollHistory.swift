import Clockwork
import Swim

/// The diagnosis of a node that does not respond over HTTP.
package struct NodeUnresponsiveness: Equatable, Sendable {
  /// The error of the last failed poll, with the remedy if one is known.
  package let reason: String
  /// Whether gossip shows that the node is running; false if it may have crashed.
  package let isRunning: Bool
}

/// The recent results of polling one node process over HTTP, used to distinguish an unreachable node from a crashed
/// one. The history is kept when gossip declares the node dead, because a node behind NAT is repeatedly declared dead
/// and rejoins.
struct PollHistory: Sendable {
  /// The number of consecutive failed polls after which a node is reported as unresponsive. A busy node may miss one or
  /// two.
  static let failureThreshold = 3
  /// If gossip shows that a node is running, a single poll that hangs this long is enough to report it as unresponsive.
  /// Waiting for `failureThreshold` such polls would take too long: gossip would declare the node dead first.
  private static let hangThreshold = Duration.seconds(4)

  /// The number of consecutive failed polls.
  private(set) var failures = 0
  private(set) var respondedAt: Instant?
  private var lastFailure: (reason: String, duration: Duration, at: Instant)?
  /// Whether gossip has shown that the process is running, and no poll has succeeded since.
  private var isSeenOnlyByGossip: Bool

  /// - Parameter hasJustJoined: true if the node has just announced itself through gossip, which shows that it is
  ///   running; false if it was already in the member list, and so may have crashed since.
  init(hasJustJoined: Bool) { isSeenOnlyByGossip = hasJustJoined }

  mutating func recordResponse(at now: Instant) {
    failures = 0
    respondedAt = now
    isSeenOnlyByGossip = false
  }

  mutating func recordFailure(_ reason: String, duration: Duration, at now: Instant) {
    failures += 1
    lastFailure = (reason, duration, now)
  }

  /// Records a gossiped alive message from the node. The message counts as evidence that the node is running only if a
  /// poll has already failed. If it came before the failure, the node could have crashed in between.
  mutating func recordAliveMessage() { if failures > 0 { isSeenOnlyByGossip = true } }

  /// Returns the diagnosis if the node counts as unresponsive, or else nil.
  ///
  /// - Parameter pushPullInterval: the gossip push/pull interval. A node that can only make outbound connections
  ///   rejoins with one of its next push/pulls, so it counts as running for three intervals after its last failed poll.
  func unresponsiveness(in state: MemberState, pushPullInterval: Duration, at now: Instant) -> NodeUnresponsiveness? {
    guard failures > 0, let lastFailure,
      failures >= Self.failureThreshold || isSeenOnlyByGossip && lastFailure.duration >= Self.hangThreshold
    else { return nil }
    switch state {
    case .alive: return NodeUnresponsiveness(reason: lastFailure.reason, isRunning: true)
    case .suspect: return NodeUnresponsiveness(reason: lastFailure.reason, isRunning: isSeenOnlyByGossip)
    case .dead where isSeenOnlyByGossip && now - lastFailure.at < pushPullInterval * 3:
      return NodeUnresponsiveness(reason: lastFailure.reason, isRunning: true)
    case .dead, .left: return nil
    }
  }
}
