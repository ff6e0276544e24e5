package import Clockwork
import Messages

/// Decides when a node stops the tasks of a shard whose results no coordinator reads.
///
/// A coordinator that is only cut off reports the non-repeatable tasks as `unknown` soon after the grace period, so
/// they must have stopped by then. A coordinator whose process is gone reports nothing, and its successor waits longer.
/// Silence cannot distinguish the two, so only evidence of the second earns the tasks an extension.
package struct GraceMachine: Sendable {
  package enum Verdict: Sendable {
    /// The re-attachment has passed its probation, so the outage is over.
    case recovered
    /// Stop all tasks.
    case stop
    /// Stop the tasks that can start again elsewhere. The others get their extension.
    case extend
  }

  private let grace: Duration
  /// When the grace period ended, if the outage has outlasted it.
  private var expiredAt: Instant?
  private var graceEnd: Instant?
  private var probationEnd: Instant?
  private var isCoordinatorGone = false

  package init(grace: Duration) { self.grace = grace }

  /// When to call `wake`; nil if nothing is due.
  package var deadline: Instant? { probationEnd ?? graceEnd }

  /// When the tasks stop, or stopped, if the outage lasts. Nil without an outage.
  ///
  /// - Parameter length: the tasks' extension, which counts if they have earned it.
  package func stopTime(extendedBy length: Duration) -> Instant? {
    let end = graceEnd.map { max($0, probationEnd ?? $0) } ?? expiredAt
    return end.map { $0 + (isCoordinatorGone ? length : .zero) }
  }

  /// Whether `coordinatorIsGone` would change the verdict.
  package var needsEvidence: Bool { graceEnd != nil && probationEnd == nil && !isCoordinatorGone }

  /// The shard's connection broke.
  package mutating func detached(at now: Instant) {
    probationEnd = nil
    graceEnd = min(graceEnd ?? .distantFuture, now + grace)
  }

  /// The process that last read the shard is known to have ended.
  package mutating func coordinatorIsGone() { if needsEvidence { isCoordinatorGone = true } }

  /// A coordinator has re-attached.
  ///
  /// - Parameter isOnProbation: whether the coordinator is counting down to `unknown`. It continues if the response
  ///   gets lost, so the request alone must not restart the grace period.
  package mutating func attached(isOnProbation: Bool, at now: Instant) {
    isCoordinatorGone = false
    expiredAt = nil
    graceEnd = isOnProbation ? graceEnd ?? now + grace : nil
    probationEnd = isOnProbation ? now + GraceLimits.probation : nil
  }

  /// The node runs again after a stall, during which the coordinator may have begun its own grace period. So the stall
  /// counts as an outage, unless the shard's connection now passes a probation.
  package mutating func resumed(after stall: Stall, isAttached: Bool, at now: Instant) {
    func earlier(_ time: Instant) -> Instant { max(.zero, time + (.zero - stall.suspended)) }
    graceEnd = graceEnd.map(earlier)
    expiredAt = expiredAt.map(earlier)
    guard isAttached else { return }
    graceEnd = graceEnd ?? now + (Stall.limit(grace: grace) - stall.length)
    probationEnd = now + GraceLimits.probation
  }

  package mutating func wake(at now: Instant) -> Verdict? {
    guard let deadline, deadline <= now else { return nil }
    graceEnd = nil
    guard probationEnd.take() == nil else { return .recovered }
    expiredAt = deadline
    return isCoordinatorGone ? .extend : .stop
  }
}
