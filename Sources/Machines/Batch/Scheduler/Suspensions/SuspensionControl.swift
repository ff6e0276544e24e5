import Clockwork
import Messages

/// Operations that all kinds of suspension share. A suspension keeps one kind of task (its scope) off a node that keeps
/// failing such tasks. Occasional test tasks (probes) show whether the node has recovered.
enum SuspensionControl {
  static func begin(_ suspension: Suspension, _ ledger: inout Ledger) {
    ledger.suspensions.insert(suspension)
    // This event announces that tasks now avoid the node.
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
      ledger.suspensions.update(attempt.node, for: scope) { $0.recordFailure(error, lasting: attempt.duration) }
    }
    guard suspension.probe == attempt.shard else { return }
    let isConclusive = isSameKind && suspension.earliestStart(ledger) == nil
    let now = ledger.now
    let isProof = ledger.suspensions.update(attempt.node, for: scope) {
      $0.probeFailed(isConclusive: isConclusive, at: now)
    }
    if isProof == true { report(attempt.node, &ledger) }
  }

  /// Sets a timer to check whether a task that started at `start` runs long enough to count as a success.
  static func scheduleReview(
    _ node: NodeID, for scope: SuspensionScope, startedAt start: Instant, _ ledger: inout Ledger
  ) {
    guard let suspension = ledger.suspensions[scope, node], suspension.reviewAt == nil else { return }
    let due = min(start + suspension.survivalThreshold, ledger.now + SuspensionLimits.maxReviewDelay)
    ledger.suspensions.update(node, for: scope) { $0.reviewAt = due }
    ledger.timers.add(due, .suspendedNode(node))
  }

  /// Reports the node as impaired. Call this once a probe has failed on the node while another node succeeded.
  static func report(_ node: NodeID, _ ledger: inout Ledger) {
    ledger.effects.append(.nodeImpaired(ImpairedNode(node, ledger)))
  }
}
