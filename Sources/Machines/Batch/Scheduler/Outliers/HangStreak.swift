import Clockwork
import Messages

/// A node's hangs since it last got a response from any host. A hang is a request that was sent, but timed out or lost
/// its connection without a response.
///
/// If a host on which the node hung responds to another node, the node is the likely cause. The scheduler may then
/// suspend the node, which stops sending it `http` tasks.
struct HangStreak: Sendable {
  private var lastFailure: AttemptError?
  /// The duration of the longest hang.
  private var longest = Duration.zero
  /// The number of hangs since `takeSuspensionEvidence` last returned a summary.
  private var hangs = 0
  /// The hosts that hung on this node and have since responded to another node.
  private var responsiveHosts: [HostAddress] = []

  var isEmpty: Bool { lastFailure == nil }

  var summary: FailureSummary? { lastFailure.map { FailureSummary($0, longest: longest) } }

  /// Whether enough hosts have responded to other nodes to prove, without a test request, that this node is the cause.
  var isConclusive: Bool { responsiveHosts.count >= OutlierLimits.hostsToWarn }

  mutating func recordHang(_ failure: AttemptError, lasting duration: Duration) {
    lastFailure = failure
    longest = max(longest, duration)
    hangs = hangs + 1
  }

  /// Records that a host on which this node hung has responded to another node.
  ///
  /// - Returns: whether this host makes the streak conclusive.
  mutating func recordPeerResponse(_ host: HostAddress) -> Bool {
    guard !isEmpty, !isConclusive, !responsiveHosts.contains(host) else { return false }
    responsiveHosts.append(host)
    return isConclusive
  }

  /// Returns a summary of the hangs as grounds for suspending the node, and resets the count of hangs. Call this when
  /// one of the hosts responds to another node.
  ///
  /// - Returns: nil if the hangs are too few to suspend the node.
  mutating func takeSuspensionEvidence() -> FailureSummary? {
    guard hangs >= SuspensionLimits.failuresToSuspend else { return nil }
    hangs = 0
    return summary
  }
}
