package import Clockwork
package import Messages

/// Finds example tasks for status reports. Only a bounded sample of a batch is searched: tasks that are on nodes, and
/// the first task of some lanes (queues of similar tasks). A search may therefore miss a matching task.
extension Scheduler {
  /// Returns the index of a task that waits for `reason`. If `reason` is nil, returns one of the oldest running tasks.
  package func exampleTask(of id: UUIDv7, waitingFor reason: WaitingReason?) -> Int? {
    guard let batch = ledger.batches.id(of: id) else { return nil }
    return sample(batch, includesQueued: reason != nil) {
      WaitingReason(of: ledger.batches[batch].tasks[$0], in: batch, ledger)?.name == reason?.name
    }
  }

  /// Returns an unfinished task whose key satisfies `isWanted`. The key is the task's custom key, or else its host.
  package func exampleTask(of id: UUIDv7, withKey isWanted: (TaskKey) -> Bool) -> (index: Int, key: TaskKey)? {
    guard let batch = ledger.batches.id(of: id) else { return nil }
    let index = sample(batch, includesQueued: true) {
      ledger.target(of: $0, in: batch).effectiveKey.map(isWanted) ?? false
    }
    return index.flatMap { index in ledger.target(of: index, in: batch).effectiveKey.map { (index, $0) } }
  }

  /// Returns the index of the first sampled task that matches. Tasks on nodes are tried before queued tasks.
  private func sample(_ batch: BatchID, includesQueued: Bool, _ matches: (Int) -> Bool) -> Int? {
    var budget = SchedulerLimits.maxLanesSampled
    for shard in ledger.shards.running(of: batch) where budget > 0 {
      for entry in ledger.shards[shard].entries where budget > 0 && ledger.isOutstanding(Int(entry.index), in: shard) {
        if matches(Int(entry.index)) { return Int(entry.index) }
        budget -= 1
      }
    }
    guard includesQueued else { return nil }
    let lanes = ledger.batches[batch].lanes.count
    for lane in stride(from: 0, to: lanes, by: max(1, lanes / SchedulerLimits.maxLanesSampled)) {
      if let first = ledger.batches[batch].firstTask(in: LaneID(lane)), matches(first) { return first }
    }
    return nil
  }
}
