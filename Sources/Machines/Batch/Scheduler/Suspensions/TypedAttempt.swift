import Clockwork
import Messages

/// A finished attempt, classified as evidence of whether its node can run tasks of that type. `Suspender` compares this
/// evidence between nodes, and suspends a node (keeps such tasks off it) if only that node fails them.
struct TypedAttempt: Sendable {
  enum Outcome: Sendable {
    /// Any HTTP response counts as a success, so that a 403 does not move tasks to another node and evade a ban.
    case success
    case failure(AttemptError)
    /// The node could not load the task's uploaded program.
    case decline(AttemptError)
    /// The node could not start a worker process for the task.
    case workerStartFailure(AttemptError)
    /// The task itself caused the failure, or another mechanism handles it.
    case inconclusive
  }

  struct TaskIdentity: Equatable, Sendable {
    let batch: UUIDv7
    let index: Int
  }

  let task: TaskIdentity
  let shard: ShardID
  let node: NodeID
  let type: TypeID
  /// The tasks that a suspension would cover. Either `.http` or `.type`, never `.program`.
  let scope: SuspensionScope
  /// The task's type and tags. The node is compared with the other nodes that meet this constraint (its peers).
  let constraint: NodeConstraint
  let outcome: Outcome
  let duration: Duration

  /// Returns nil if the attempt did not run to completion, or if suspensions do not apply to the task.
  init?(_ result: AttemptResult, of shard: ShardID, _ ledger: borrowing Ledger) {
    let batch = ledger.shards[shard].batch
    type = ledger.batches[batch].type(of: ledger.batches[batch].tasks[result.index].lane)
    guard result.isComplete,
      let scope = SuspensionScope(of: type, ledger.target(of: result.index, in: batch), ledger.nodes)
    else { return nil }
    task = TaskIdentity(batch: ledger.batches[batch].id, index: result.index)
    self.shard = shard
    node = ledger.shards[shard].node
    self.scope = scope
    constraint = scope == .http ? .anyHTTP : ledger.nodes[type].constraint
    duration = Duration(secondsClamped: result.durationMilliseconds / 1e3)
    outcome = if case .error(let error) = result.outcome { Self.outcome(of: error, in: scope) } else { .success }
  }

  /// Estimates how many other nodes are running tasks of the attempt's batch.
  func busyPeers(_ ledger: borrowing Ledger) -> Int {
    // Assume that each of the batch's tasks on other nodes is on a different node. The `- 1` excludes the attempt's own
    // task.
    let elsewhere = ledger.batches[ledger.shards[shard].batch].counts.running - ledger.nodes[node].outstanding - 1
    return min(ledger.nodes[type].nodes.count - 1, elsewhere)
  }

  private static func outcome(of error: AttemptError, in scope: SuspensionScope) -> Outcome {
    if error.isDecline { return .decline(error) }
    if error.isWorkerStartFailure { return .workerStartFailure(error) }
    if error.code == .httpStatus || scope == .http && (error.isResponse || error.hadResponse) { return .success }
    let isCausedByTask = error.code == .badArguments || error.code == .tooLarge || error.code == .assertion
    return isCausedByTask || error.pausesBatch ? .inconclusive : .failure(error)
  }
}

extension NodeConstraint {
  /// The constraint for all HTTP tasks. Tags are ignored, because nodes are compared by the hosts that they can reach.
  static let anyHTTP = NodeConstraint(type: "http")
}
