import Clockwork
import Messages

/// A node's hangs since its last response, and the hosts among them that have since responded to another node.
struct HangStreak: Sendable {
  private var lastFailure: AttemptError?
  private var longest = Duration.zero
  /// Since the last accusation.
  private var hangs = 0
  private var witnesses: [HostAddress] = []

  var isEmpty: Bool { lastFailure == nil }

  var summary: FailureSummary? { lastFailure.map { FailureSummary($0, longest: longest) } }

  /// Whether so many hosts prove the node the cause, even without a probe.
  var isConclusive: Bool { witnesses.count >= OutlierLimits.hostsToWarn }

  mutating func recordHang(_ failure: AttemptError, lasting duration: Duration) {
    lastFailure = failure
    longest = max(longest, duration)
    hangs = hangs + 1
  }

  /// - Returns: whether this host makes the streak conclusive.
  mutating func recordWitness(_ host: HostAddress) -> Bool {
    guard !isEmpty, !isConclusive, !witnesses.contains(host) else { return false }
    witnesses.append(host)
    return isConclusive
  }

  /// Call it when one of the hosts responds to another node. The next accusation needs as many hangs again.
  ///
  /// - Returns: nil if the hangs are too few to suspend the node.
  mutating func takeAccusation() -> FailureSummary? {
    guard hangs >= SuspensionLimits.failuresToSuspend else { return nil }
    hangs = 0
    return summary
  }
}
