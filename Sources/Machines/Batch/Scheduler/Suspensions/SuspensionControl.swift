import Clockwork
import Messages

/// Begins, updates and ends suspensions in the ledger (the scheduler's state).
///
/// When a node keeps failing one kind of task, the scheduler suspends it, which keeps that kind of task (the scope) off
/// the node. Occasional test tasks (probes) show whether the node has recovered. A healthy task may run for hours, so a
/// timer also checks whether a task has outlasted the failed ones. That check is called a review.
enum SuspensionControl {
  static func begin(_ suspension: Suspension, _ ledger: inout Ledger) {
    ledger.suspensions.insert(suspension)
    // `demoted` announces that some kinds of task should prefer other nodes. A failed download store causes the same
    // event.
    ledger.agenda.add(.demoted(suspension.node))
    scheduleReview(suspension.node, for: suspension.scope, startedAt: ledger.now, &ledger)
  }

  static func end(of node: NodeID, for scope: SuspensionScope, _ ledger: inout Ledger) {
    ledger.suspensions.remove(node, for: scope)
    // `opened` means that a node has become available, so waiting tasks are routed again.
    ledger.agenda.add(.nodesChanged(opened: true))
  }

  /// Records another failure on a suspended node, and backs off if the attempt was its probe. Does nothing if the node
  /// is not suspended.
  static func recordFailure(
    _ scope: SuspensionScope, by attempt: TypedAttempt, _ error: AttemptError, _ ledger: inout Ledger
  ) {
    guard let suspension = ledger.suspensions[scope, attempt.node] else { return }
    // An `http` suspension is for hangs (sent requests without a response), so other failures do not confirm it.
    let isSameKind = scope != .http || error.isHang
    if isSameKind {
      ledger.suspensions.update(attempt.node, for: scope) { $0.recordFailure(error, of: attempt) }
    }
    guard suspension.probe == attempt.shard else { return }
    // A failed probe is evidence against the node only if no other task of the scope is still running there
    // (`earliestStart` is nil), because such a task may yet succeed.
    let isConclusive = isSameKind && suspension.earliestStart(ledger) == nil
    let now = ledger.now
    // True if the failure proves for the first time that the node is broken, because another node has succeeded.
    let isProof = ledger.suspensions.update(attempt.node, for: scope) {
      $0.probeFailed(isConclusive: isConclusive, at: now)
    }
    if isProof == true { report(attempt.node, &ledger) }
  }

  /// Sets a timer to check whether a task that started at `start` runs long enough to count as a success. Does nothing
  /// if a review is already scheduled.
  static func scheduleReview(
    _ node: NodeID, for scope: SuspensionScope, startedAt start: Instant, _ ledger: inout Ledger
  ) {
    guard let suspension = ledger.suspensions[scope, node], suspension.reviewAt == nil else { return }
    let due = min(start + suspension.survivalThreshold, ledger.now + SuspensionLimits.maxReviewDelay)
    ledger.suspensions.update(node, for: scope) { $0.reviewAt = due }
    ledger.timers.add(due, .suspendedNode(node))
  }

  /// Warns operators that the node is impaired (proven broken for one kind of task). Call this once a probe has failed
  /// on the node while another node succeeded.
  static func report(_ node: NodeID, _ ledger: inout Ledger) {
    ledger.effects.append(.nodeImpaired(ImpairedNode(node, ledger)))
  }
}
