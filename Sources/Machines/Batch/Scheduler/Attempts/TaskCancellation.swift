/// A client's request to cancel single tasks of a batch.
///
/// A task that no node has ends at once. Any other ends with its node's response, so its result says what happened.
/// The request is not journaled: it holds once the task's result is durable.
package struct TaskCancellation: Sendable {
  package enum Condition: Sendable {
    case always
    /// A task that has started, in this attempt or an earlier one, is left alone.
    case ifQueued
  }

  private let indexes: [Int]
  private let condition: Condition

  package init(_ indexes: [Int], _ condition: Condition) { (self.indexes, self.condition) = (indexes, condition) }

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
    // Those that the node has not reported on yet are recalled after its start report.
    for (shard, tasks) in held.sorted(by: { $0.key.slot < $1.key.slot }) {
      recaller.recall(tasks, from: shard, &ledger)
    }
    ledger.endIfDone(batch)
  }

  private func interrupt(_ index: Int, in batch: BatchID, _ ledger: inout Ledger) {
    ledger.batches[batch].setCancellation(.always, of: index)
    ledger.batches[batch].markOverdue(index)
    ledger.batches[batch].forbidHedging(index)
    ledger.agenda.cancel(index, in: ledger.shard(of: ledger.batches[batch].tasks[index]))
    if let copy = ledger.batches[batch].stragglers.copies[index] { ledger.agenda.cancel(index, in: copy) }
  }
}

extension Ledger {
  /// Ends a task that is queued or in backoff, and takes it out of its queue.
  fileprivate mutating func cancelQueued(_ index: Int, in batch: BatchID) {
    let (task, isSuspect) = (batches[batch].tasks[index], batches[batch].isSuspect(index))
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
