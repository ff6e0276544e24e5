import Clockwork
import Swim

/// Checks that no member sends too many datagrams. Apart from responses, a member's traffic must be bounded by its
/// timing profile and by the number of updates that it has to gossip, regardless of the cluster size.
struct LoadChecker {
  /// One member's traffic during one sampling interval.
  private struct Window {
    var sent = 0
    /// The number of datagrams that the member may send in response to the messages that it received.
    var allowedResponses = 0
    /// The number of leave messages that the member may send.
    var allowedLeaveMessages = 0
    /// This and the following properties are sampled at the start of the window. `life` changes when the member
    /// restarts.
    var life = 0
    /// The number of broadcasts in the gossip queue.
    var queued = 0
    /// The number of broadcasts ever queued.
    var totalBroadcasts = 0
    var transmitLimit = 0
  }

  /// The maximum number of members that a leaving member notifies directly.
  private static let maxLeaveMessages = 64
  /// A margin for clocks that run fast, and for protocol intervals that straddle two windows.
  private static let clockMargin = 1.1

  private let profile: Swim.Configuration
  private var windows: [Window]
  private(set) var failures: [Finding] = []

  init(_ profile: Swim.Configuration, members: Int) {
    self.profile = profile
    windows = Array(repeating: Window(), count: members)
  }

  mutating func sent(_ number: Int) { windows[number].sent += 1 }

  mutating func leaves(_ number: Int) { windows[number].allowedLeaveMessages = Self.maxLeaveMessages }

  /// Raises a member's allowance for the messages that it received. A ping allows an ack. An indirect ping allows the
  /// relayed ping, a nack and a late ack. A suspect or dead message about the member itself allows a refutation.
  mutating func received(_ messages: [Message], _ number: Int) {
    for message in messages {
      switch message {
      case .ping: windows[number].allowedResponses += 1
      case .indirectPing: windows[number].allowedResponses += 3
      case .suspect(let claim), .dead(let claim):
        if claim.node == VirtualNode.name(number) { windows[number].allowedResponses += 1 }
      case .ack, .nack, .alive, .user: break
      }
    }
  }

  /// Checks each member's traffic in the window that has ended, and starts a new window.
  mutating func endWindow(of interval: Duration, _ nodes: [VirtualNode], at now: Instant) {
    for node in nodes {
      let window = windows[node.number]
      let limit =
        maxProbeDatagrams(interval) + maxGossipDatagrams(window, node, interval) + window.allowedLeaveMessages
        + window.allowedResponses
      if window.sent > limit {
        let text = "\(node.name) sent \(window.sent) datagrams in \(interval), \(limit) are its share"
        failures.append(Finding(checker: "load", text: "\(text), at \(now.inWholeMilliseconds) ms"))
      }
      var next = Window()
      next.life = node.life
      next.queued = node.machine.resourceCounts.broadcasts
      next.totalBroadcasts = node.machine.totalBroadcasts
      next.transmitLimit = node.machine.transmitLimit
      windows[node.number] = next
    }
  }

  /// The maximum number of datagrams that a member's own probes may send in a window.
  private func maxProbeDatagrams(_ interval: Duration) -> Int {
    let probeCount = Int(interval / profile.probeInterval * Self.clockMargin) + 1
    // Each probe may send a ping, the indirect ping requests, and a suspect message to the target.
    return probeCount * (2 + profile.indirectChecks)
  }

  /// The maximum number of gossip datagrams in a window. Each carries at least one broadcast, and each broadcast is
  /// sent at most `transmitLimit` times.
  private func maxGossipDatagrams(_ window: Window, _ node: VirtualNode, _ interval: Duration) -> Int {
    let rounds = Int(interval / profile.gossipInterval * Self.clockMargin) + 1
    let intervalLimit = rounds * profile.gossipNodes
    // The member has restarted, so the broadcast count of its earlier process is lost.
    guard window.life == node.life else { return intervalLimit }
    // The broadcasts that were queued at the start of the window, plus those added during it.
    let broadcasts = window.queued + node.machine.totalBroadcasts - window.totalBroadcasts
    return min(intervalLimit, broadcasts * max(window.transmitLimit, node.machine.transmitLimit))
  }
}
