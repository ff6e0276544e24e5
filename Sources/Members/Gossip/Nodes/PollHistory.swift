import Clockwork
import Swim

/// The diagnosis of a node (a cluster member that runs tasks) that does not respond to polls, the `GET /status`
/// requests that `LoadPoller` sends.
package struct NodeUnresponsiveness: Equatable, Sendable {
  /// The error of the last failed poll, with the remedy if one is known.
  package let reason: String
  /// Whether gossip shows that the node is running; false if it may have crashed.
  package let isRunning: Bool
}

/// The recent results of polling one node process over HTTP, used to distinguish an unreachable node from a crashed
/// one. The history is kept when gossip declares the node dead. A node behind NAT is repeatedly declared dead and
/// rejoins, so its failed polls must accumulate across those cycles.
struct PollHistory: Sendable {
  /// The number of consecutive failed polls after which a node is reported as unresponsive. A busy node may miss one or
  /// two.
  static let failureThreshold = 3
  /// The duration at which a single failed poll is enough to report a node as unresponsive, provided that
  /// `isSeenOnlyByGossip` is true. Waiting for `failureThreshold` such polls would take too long: gossip would declare
  /// the node dead first.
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

  /// Records a gossiped alive message from the node. The message is ignored unless the latest poll has failed: a
  /// message that precedes a failure does not rule out a crash between the two.
  mutating func recordAliveMessage() { if failures > 0 { isSeenOnlyByGossip = true } }

  /// Returns the diagnosis if the node counts as unresponsive; nil if it does not.
  ///
  /// - Parameters:
  ///   - state: the node's state according to gossip.
  ///   - pushPullInterval: the interval between gossip's full state exchanges (push/pulls). A node that can only make
  ///     outbound connections is declared dead, then rejoins with one of its next push/pulls. So if
  ///     `isSeenOnlyByGossip` is true, a dead node still counts as running for three intervals after its last failed
  ///     poll.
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
