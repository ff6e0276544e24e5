import Clockwork
import Swim

/// Why a node does not respond over HTTP.
package struct NodeSilence: Equatable, Sendable {
  /// With the fix.
  package let reason: String
  /// False if the node may simply have crashed.
  package let isRunning: Bool
}

/// The polls of one process of a node. A node behind NAT keeps dying and returning, so the history outlasts a death.
struct PollHistory: Sendable {
  /// A busy node may miss a poll or two.
  static let notableFailures = 3
  /// A poll that hangs this long suffices for a node that is known to run: it would be dead before the third.
  private static let notableHang = Duration.seconds(4)

  /// Consecutive ones.
  private(set) var failures = 0
  private(set) var respondedAt: Instant?
  private var lastFailure: (reason: String, took: Duration, at: Instant)?
  /// Whether gossip has shown that the process runs, and no poll has succeeded since.
  private var gossipsOnly: Bool

  /// - Parameter hasJustJoined: false for a member that was listed already, and so may have crashed meanwhile.
  init(hasJustJoined: Bool) { gossipsOnly = hasJustJoined }

  mutating func recordResponse(at now: Instant) { (failures, respondedAt, gossipsOnly) = (0, now, false) }

  mutating func recordFailure(_ reason: String, took: Duration, at now: Instant) {
    (failures, lastFailure) = (failures + 1, (reason, took, now))
  }

  /// The node has announced that it is alive. Before its first failed poll, that says nothing about a later crash.
  mutating func recordGossip() { if failures > 0 { gossipsOnly = true } }

  /// - Parameter pushPullInterval: a node that can only connect outward returns with one of its next push-pulls.
  func silence(in state: MemberState, pushPullInterval: Duration, at now: Instant) -> NodeSilence? {
    guard failures > 0, let lastFailure,
      failures >= Self.notableFailures || gossipsOnly && lastFailure.took >= Self.notableHang
    else { return nil }
    switch state {
    case .alive: return NodeSilence(reason: lastFailure.reason, isRunning: true)
    case .suspect: return NodeSilence(reason: lastFailure.reason, isRunning: gossipsOnly)
    case .dead where gossipsOnly && now - lastFailure.at < pushPullInterval * 3:
      return NodeSilence(reason: lastFailure.reason, isRunning: true)
    case .dead, .left: return nil
    }
  }
}
