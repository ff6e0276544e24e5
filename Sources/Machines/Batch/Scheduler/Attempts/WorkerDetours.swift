import Messages

/// Reroutes a task to another node when its node cannot start a worker process for the task's type. The task did not
/// cause such a failure, so it does not count as an attempt.
struct WorkerDetours: Sendable {
  private var tried = TriedNodes()

  mutating func forget(_ batch: BatchID) { tried.forget(batch) }

  /// Queues the task again, and stops sending its type to this node until the node's next status report.
  ///
  /// - Returns: false if the task has to fail instead, for example because it has tried every node that supports its
  ///   type.
  mutating func requeue(
    _ attemptResult: AttemptResult, _ error: AttemptError, of shard: ShardID, _ ledger: inout Ledger
  ) -> Bool {
    let batch = ledger.shards[shard].batch
    let node = ledger.shards[shard].node
    let task = ledger.batches[batch].tasks[attemptResult.index]
    let type = ledger.batches[batch].type(of: task.lane)
    let name = ledger.nodes[type].constraint.type
    // Reroute only if the type runs in worker processes on this node, and the task has neither been canceled nor passed
    // its deadline (`isOverdue`).
    guard ledger.nodes[node].report.workerSlots[name] != nil, !ledger.batches[batch].isCancelled, !task.isOverdue else {
      return false
    }
    let names = tried.add(node, for: attemptResult.index, in: batch, ledger)
    let hasOther = ledger.nodes.ids.contains {
      !names.contains(ledger.nodes[$0].name) && ledger.nodes[$0].hasType(name)
    }
    guard hasOther else {
      tried.forget(attemptResult.index, in: batch)
      return false
    }
    ledger.withdraw(type, from: node)
    ledger.reportRetry(attemptResult.index, of: shard, attemptResult, error.json)
    ledger.requeue(attemptResult.index, in: batch, atFront: true)
    return true
  }
}
