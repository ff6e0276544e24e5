package import Clockwork

extension Scheduler {
  /// A task that waits for `reason`, or with nil one of those that were sent first and still run.
  ///
  /// It examines a bounded sample, so it may find none.
  package func exampleTask(of id: UUIDv7, waitingFor reason: WaitingReason?) -> Int? {
    guard let batch = ledger.batches.id(of: id) else { return nil }
    func matches(_ index: Int) -> Bool {
      WaitingReason(of: ledger.batches[batch].tasks[index], in: batch, ledger)?.name == reason?.name
    }
    var budget = SchedulerLimits.lanesSampled
    for shard in ledger.shards.running(of: batch) where budget > 0 {
      for entry in ledger.shards[shard].entries where budget > 0 && ledger.isOutstanding(Int(entry.index), in: shard) {
        if matches(Int(entry.index)) { return Int(entry.index) }
        budget -= 1
      }
    }
    guard reason != nil else { return nil }
    let lanes = ledger.batches[batch].lanes.count
    for lane in stride(from: 0, to: lanes, by: max(1, lanes / SchedulerLimits.lanesSampled)) {
      if let first = ledger.batches[batch].firstTask(in: LaneID(lane)), matches(first) { return first }
    }
    return nil
  }
}
