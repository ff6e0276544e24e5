import Clockwork
import Messages

/// Tests whether ejected nodes (which cannot reach hosts) and suspended nodes (which keep failing one kind of task)
/// have recovered. When a node's probe is due, the prober sends it one real task from a lane (a queue of similar
/// tasks).
///
/// A synthetic request would be traffic that no user asked for, and would lack the task's proxy and TLS settings.
enum Prober {
  /// Call this before dispatch empties the queues. No timer is needed, because a probe must wait for a queued task
  /// anyway.
  static func sendProbes(from queues: inout RunQueues, _ ledger: inout Ledger) {
    for ejection in ledger.outliers.ejections where ejection.nextProbe <= ledger.now {
      let node = ejection.node
      guard ledger.nodes[node].acceptsShards(at: ledger.now) else { continue }
      // The run queues that all nodes share, followed by those of specific nodes.
      let candidates = queues.queues(at: .none) + queues.homeQueues
      guard let ref = lane(for: node, among: candidates, &queues, ledger, where: { $1.preference.canProbe }) else {
        continue
      }
      send(from: ref, to: node, &ledger)
      ledger.outliers.probeSent(to: node, at: ledger.now)
    }
    guard !ledger.suspensions.isEmpty, !queues.isEmpty else { return }
    let now = ledger.now
    for suspension in ledger.suspensions.all(where: { $0.nextProbe <= now }) {
      guard let ref = lane(for: suspension, &queues, ledger) else { continue }
      let shard = send(from: ref, to: suspension.node, &ledger)
      ledger.suspensions.update(suspension.node, for: suspension.scope) { $0.probeSent(shard, at: now) }
      SuspensionControl.scheduleReview(suspension.node, for: suspension.scope, startedAt: now, &ledger)
    }
  }

  @discardableResult
  private static func send(from ref: LaneRef, to node: NodeID, _ ledger: inout Ledger) -> ShardID {
    let shard = ledger.openShard(of: ref.batch, on: node)
    var entries: [Shard.Entry] = []
    ledger.assign(1, from: ref, to: shard, into: &entries)
    ledger.shards[shard].markAsProbe()
    if let sent = ledger.commit(shard, entries) { ledger.effects.append(.send(sent)) }
    return shard
  }

  private static func lane(for suspension: Suspension, _ queues: inout RunQueues, _ ledger: borrowing Ledger)
    -> LaneRef?
  {
    let node = suspension.node
    let scope = suspension.scope
    guard !suspension.awaitsProbe(ledger.shards), ledger.nodes[node].acceptsShards(at: ledger.now),
      !ledger.outliers.shouldWithholdTasks(from: node, canProbe: scope == .http, at: ledger.now)
    else { return nil }
    let candidates = queues.queues(at: .none) + (scope == .http ? queues.homeQueues : [])
    let candidate = lane(for: node, among: candidates, of: scope.batch, &queues, ledger) { batch, admission in
      ledger.suspension(of: node, for: admission.profile.type, admission.profile.target, in: batch) == scope
    }
    // A batch-scoped suspension means that the node could not load the batch's program. Do not probe while a task that
    // was requeued for that reason is still queued (`hasQueuedRefund`). The probe might call another function of the
    // batch and lift the suspension, and the node would then fail the requeued task again.
    return candidate.flatMap { scope.batch != nil && ledger.batches[$0.batch].hasQueuedRefund ? nil : $0 }
  }

  /// Finds a lane whose first task can serve as a probe. Tasks that have started before are skipped, because they may
  /// have used their one free retry, and a failed probe would then cost them an attempt.
  ///
  /// - Parameter onlyBatch: the batch to take the task from, or nil for the next batch in each queue.
  private static func lane(
    for node: NodeID, among candidates: [QueueID], of onlyBatch: BatchID? = nil, _ queues: inout RunQueues,
    _ ledger: borrowing Ledger, where isWanted: (BatchID, Admission) -> Bool
  ) -> LaneRef? {
    for queue in candidates {
      guard let batch = onlyBatch ?? queues.next(in: queue, ledger.batches)?.batch,
        let lane = queues.first(of: batch, in: queue)?.lane, !ledger.batches[batch].isSuspended,
        let index = ledger.batches[batch].firstTask(in: lane), !ledger.batches[batch].tasks[index].hasStarted,
        case let admission = Admission(index, in: batch, waiting: 1, ledger), isWanted(batch, admission),
        admission.admitsProbe(on: node, home: queue.home, ledger)
      else { continue }
      return LaneRef(batch: batch, lane: lane)
    }
    return nil
  }
}
