import Clockwork
import Messages

/// An attempt that may show whether its node can run tasks of its type.
struct TypedAttempt: Sendable {
  enum Outcome: Sendable {
    /// Any response counts, so that a 403 moves nothing.
    case success
    case failure(AttemptError)
    /// The node could not load the task's shipped program.
    case decline(AttemptError)
    /// The task is at fault, or another rule covers the failure.
    case neither
  }

  let shard: ShardID
  let node: NodeID
  let type: TypeID
  /// `http` or a `type`.
  let scope: SuspensionScope
  /// Defines the node's peers.
  let constraint: NodeConstraint
  let outcome: Outcome
  let duration: Duration

  /// Nil for an attempt that did not run to its end, and for a task that no suspension would move.
  init?(_ end: AttemptResult, of shard: ShardID, _ ledger: borrowing Ledger) {
    let batch = ledger.shards[shard].batch
    type = ledger.batches[batch].type(of: ledger.batches[batch].tasks[end.index].lane)
    guard end.isComplete, let scope = SuspensionScope(of: type, ledger.target(of: end.index, in: batch), ledger.nodes)
    else { return nil }
    self.shard = shard
    node = ledger.shards[shard].node
    self.scope = scope
    constraint = scope == .http ? .anyHTTP : ledger.nodes[type].constraint
    duration = Duration(secondsClamped: end.durationMilliseconds / 1e3)
    outcome = if case .error(let error) = end.outcome { Self.outcome(of: error, in: scope) } else { .success }
  }

  /// How many other nodes may be running tasks of its batch.
  func busyPeers(_ ledger: borrowing Ledger) -> Int {
    let elsewhere = ledger.batches[ledger.shards[shard].batch].counts.running - ledger.nodes[node].outstanding - 1
    return min(ledger.nodes[type].nodes.count - 1, elsewhere)
  }

  private static func outcome(of error: AttemptError, in scope: SuspensionScope) -> Outcome {
    if error.isDecline { return .decline(error) }
    if error.code == .httpStatus || scope == .http && (error.isResponse || error.hadResponse) { return .success }
    let isOfTask = error.code == .badArguments || error.code == .tooLarge || error.code == .assertion
    return isOfTask || error.isOfWorkerAlone || error.pausesBatch ? .neither : .failure(error)
  }
}

extension NodeConstraint {
  /// Requests are compared by their hosts, whatever tags they need.
  static let anyHTTP = NodeConstraint(type: "http")
}
