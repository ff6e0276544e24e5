/// A client's request to cancel individual tasks of a batch.
///
/// A task that is not on a node ends at once. A task on a node ends when the node responds, so that its result shows
/// what happened. The request is not written to the journal, so a cancellation survives a restart only once the task's
/// result is durable.
package struct TaskCancellation: Sendable {
  package enum Condition: Sendable {
    /// Cancel the task even if it is running.
    case always
    /// Cancel the task only if none of its attempts has started.
    case ifQueued
  }

  private let indexes: [Int]
  private let condition: Condition

  package init(_ indexes: [Int], _ condition: Condition) {
    self.indexes = indexes
    self.condition = condition
  }

  func apply(to batch: BatchID, _ recaller: Recaller, _ ledger: inout Ledger) {
    var held: [ShardID: [Int]] = [:]
    for index in indexes where ledger.batches[batch].tasks.indices.contains(index) {
      let task = ledger.batches[batch].tasks[index]
      guard !task.state.hasEnded, condition == .always || !task.hasStarted else { continue }
      if task.state != .running {
        ledger.cancelQueued(index, in: batch)
      } else if condition == .always {
        interrupt(index, in: batch, &ledger)
      } else if ledger.batches[batch].cancellation(of: index) == nil {
        ledger.batches[batch].setCancellation(.ifQueued, of: index)
        held[ledger.shard(of: task), default: []].append(index)
      }
    }
    // Ask the nodes to return the tasks that they have not started. If a node has not yet reported which tasks it has
    // started, the request is sent after that report.
    for (shard, tasks) in held.sorted(by: { $0.key.slot < $1.key.slot }) {
      recaller.recall(tasks, from: shard, &ledger)
    }
    ledger.endIfDone(batch)
  }

  private func interrupt(_ index: Int, in batch: BatchID, _ ledger: inout Ledger) {
    ledger.batches[batch].setCancellation(.always, of: index)
    // An overdue task is never sent again.
    ledger.batches[batch].markOverdue(index)
    ledger.batches[batch].forbidHedging(index)
    ledger.agenda.cancel(index, in: ledger.shard(of: ledger.batches[batch].tasks[index]))
    if let copy = ledger.batches[batch].stragglers.copies[index] { ledger.agenda.cancel(index, in: copy) }
  }
}

extension Ledger {
  /// Cancels a task that is queued or in backoff. A queued task is also removed from its queue, which is either its
  /// lane (a queue of similar tasks) or the queue of tasks that are suspected of crashing nodes.
  fileprivate mutating func cancelQueued(_ index: Int, in batch: BatchID) {
    let task = batches[batch].tasks[index]
    let isSuspect = batches[batch].isSuspect(index)
    cancelWaiting(index, in: batch, .none)
    guard task.state == .queued else { return }
    guard !isSuspect else {
      batches[batch].losses.dequeue([UInt32(index)])
      return
    }
    batches[batch].unlink(index)
    countQueued(-1, in: LaneRef(batch: batch, lane: task.lane))
  }
}
