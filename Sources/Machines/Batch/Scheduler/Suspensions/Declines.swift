import Clockwork
import Messages

/// Keeps a batch's tasks off the nodes that cannot load the Python program that was uploaded with the batch.
///
/// The program may need a package that only some nodes have. A node that fails to load the program "declines" the task.
/// The task is then retried on another node, and the first node is suspended, which means that the scheduler avoids it.
/// All programs share one task type, so the suspension covers only that batch.
///
/// If no node is left that might load the program, the decline is "unanimous", and the task is not retried elsewhere.
enum Declines {
  /// Whether the attempt was declined and another node might be able to load the program.
  static func shouldRetryElsewhere(_ attempt: TypedAttempt, _ ledger: borrowing Ledger) -> Bool {
    guard case .decline = attempt.outcome, let program = program(of: attempt, ledger),
      canSuspend(attempt.node, for: program, ledger)
    else { return false }
    return ledger.nodes[attempt.type].nodes.contains {
      $0 != attempt.node && ledger.nodes[$0].report.availability != .draining
        && !ledger.suspensions.contains($0, for: program)
    }
  }

  /// Handles a declined attempt by suspending its node for the batch's program.
  static func record(_ attempt: TypedAttempt, _ error: AttemptError, _ ledger: inout Ledger) {
    let node = attempt.node
    let failure = FailureSummary(error, of: attempt.task, longest: attempt.duration)
    guard let program = program(of: attempt, ledger), ledger.nodes[attempt.type].nodes.count > 1,
      canSuspend(node, for: program, ledger)
    else { return }
    if ledger.suspensions.contains(node, for: program) {
      SuspensionControl.recordFailure(program, by: attempt, error, &ledger)
    } else {
      let suspension = Suspension(
        of: node, for: program, among: attempt.constraint, failure, watchedSince: ledger.now, at: ledger.now)
      SuspensionControl.begin(suspension, &ledger)
      ledger.effects.append(.programDeclined(node: ledger.nodes[node].name))
    }
    if !shouldRetryElsewhere(attempt, ledger) {
      // A node that reported a different error may have declined a different function of the batch, so try it again.
      for peer in ledger.suspensions.all(for: program) where peer.failure.cause != failure.cause {
        SuspensionControl.end(of: peer.node, for: program, &ledger)
      }
    }
    ledger.suspensions.setUnanimous(!shouldRetryElsewhere(attempt, ledger), for: program)
  }

  /// Handles an attempt whose program did load, and lifts the node's suspension.
  ///
  /// A batch may call several functions, of which only some fail to load. So an attempt that was dispatched before the
  /// decline lifts nothing, or else the declined task would return to the same node immediately. After a unanimous
  /// decline all of the batch's suspensions are lifted, because the declined tasks were the cause rather than the
  /// nodes.
  static func recordLoad(_ attempt: TypedAttempt, _ ledger: inout Ledger) {
    guard let program = program(of: attempt, ledger) else { return }
    if ledger.suspensions.isUnanimous(program) {
      for suspension in ledger.suspensions.all(for: program) {
        SuspensionControl.end(of: suspension.node, for: program, &ledger)
      }
    } else if let since = ledger.suspensions[program, attempt.node]?.watchedSince,
      ledger.shards[attempt.shard].sentAt > since
    {
      SuspensionControl.end(of: attempt.node, for: program, &ledger)
    }
  }

  static func forget(_ batch: BatchID, _ ledger: inout Ledger) {
    guard ledger.suspensions.declineCount > 0 else { return }
    for suspension in ledger.suspensions.all(where: { $0.scope.batch == batch }) {
      ledger.suspensions.remove(suspension.node, for: suspension.scope)
    }
  }

  private static func program(of attempt: TypedAttempt, _ ledger: borrowing Ledger) -> SuspensionScope? {
    attempt.scope.program(of: ledger.shards[attempt.shard].batch)
  }

  /// Whether a suspension exists or can still be added. Without one, nothing would keep the task off the node.
  private static func canSuspend(_ node: NodeID, for program: SuspensionScope, _ ledger: borrowing Ledger) -> Bool {
    ledger.suspensions.declineCount < SuspensionLimits.maxDeclinedPrograms
      || ledger.suspensions.contains(node, for: program)
  }
}
