package import Clockwork
import Messages

/// A batch's task counts. This is a cheaper form of `BatchProgress` that omits why tasks wait, for callers that scan
/// thousands of batches.
package struct BatchLoad: Sendable {
  package var counts: TaskCounts
  package let isCancelled: Bool
  /// Whether tasks wait for DNS, or for a host that is down.
  package let awaitsHosts: Bool

  package init(counts: TaskCounts, isCancelled: Bool, awaitsHosts: Bool = false) {
    self.counts = counts
    self.isCancelled = isCancelled
    self.awaitsHosts = awaitsHosts
  }
}

extension Scheduler {
  /// The load of each batch that has not ended.
  package var loads: [UUIDv7: BatchLoad] {
    var loads: [UUIDv7: BatchLoad] = Dictionary(minimumCapacity: ledger.batches.count)
    for batch in ledger.batches.ids {
      // Held tasks wait on a node. Parked tasks wait on the coordinator, blocked by their rate-limit key or host.
      let held = ledger.batches[batch].held
      let parked = ledger.batches[batch].queued.parked
      var counts = ledger.batches[batch].counts
      counts.showAsQueued(held.total)
      loads[ledger.batches[batch].id] = BatchLoad(
        counts: counts, isCancelled: ledger.batches[batch].isCancelled,
        awaitsHosts: held[.dns] + parked[.dns] + held[.hostDown] + parked[.hostDown] > 0)
    }
    return loads
  }
}
