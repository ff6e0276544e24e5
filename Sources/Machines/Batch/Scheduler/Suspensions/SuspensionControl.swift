import Clockwork
import Messages

/// Carries out the steps that all suspensions share.
enum SuspensionControl {
  static func begin(_ suspension: Suspension, _ ledger: inout Ledger) {
    ledger.suspensions.insert(suspension)
    ledger.agenda.add(.demoted(suspension.node))
    watch(suspension.node, for: suspension.scope, startedAt: ledger.now, &ledger)
  }

  static func end(of node: NodeID, for scope: SuspensionScope, _ ledger: inout Ledger) {
    ledger.suspensions.remove(node, for: scope)
    ledger.agenda.add(.nodesChanged(opened: true))
  }

  /// Records a further failure, if the node is suspended.
  static func extend(
    _ scope: SuspensionScope, by attempt: TypedAttempt, _ error: AttemptError, _ ledger: inout Ledger
  ) {
    guard let suspension = ledger.suspensions[scope, attempt.node] else { return }
    // A dead link says nothing about hangs.
    let isAlike = scope != .http || error.isHang
    if isAlike {
      ledger.suspensions.update(attempt.node, for: scope) { $0.recordFailure(error, lasting: attempt.duration) }
    }
    guard suspension.probe == attempt.shard else { return }
    let (isConclusive, now) = (isAlike && suspension.earliestStart(ledger) == nil, ledger.now)
    let isProof = ledger.suspensions.update(attempt.node, for: scope) {
      $0.probeFailed(isConclusive: isConclusive, at: now)
    }
    if isProof == true { report(attempt.node, &ledger) }
  }

  /// Sets the timer for a task that may outlast the failures.
  static func watch(_ node: NodeID, for scope: SuspensionScope, startedAt start: Instant, _ ledger: inout Ledger) {
    guard let suspension = ledger.suspensions[scope, node], suspension.reviewAt == nil else { return }
    let due = min(start + suspension.survival, ledger.now + SuspensionLimits.longestReviewDelay)
    ledger.suspensions.update(node, for: scope) { $0.reviewAt = due }
    ledger.timers.add(due, .suspendedNode(node))
  }

  /// Names a node whose suspension is proven.
  static func report(_ node: NodeID, _ ledger: inout Ledger) {
    ledger.effects.append(.nodeImpaired(ImpairedNode(node, ledger)))
  }
}
