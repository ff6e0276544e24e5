import Clockwork
import Messages

/// Sends one queued task to each ejected node whose probe is due. A request of its own would be traffic that no user
/// asked for, and would lack the task's proxy and TLS settings.
enum Prober {
  /// Runs before dispatch empties the queues. It needs no timer, because a probe has to wait for a task anyway.
  static func sendProbes(from queues: inout RunQueues, _ ledger: inout Ledger) {
    for ejection in ledger.outliers.ejections where ejection.nextProbe <= ledger.now {
      let node = ejection.node
      guard ledger.nodes[node].acceptsShards(at: ledger.now), let ref = lane(for: node, in: &queues, ledger) else {
        continue
      }
      let shard = ledger.openShard(of: ref.batch, on: node)
      var entries: [Shard.Entry] = []
      ledger.assign(1, from: ref, to: shard, into: &entries)
      ledger.shards[shard].markAsProbe()
      ledger.outliers.probeSent(to: node, at: ledger.now)
      if let sent = ledger.commit(shard, entries) { ledger.effects.append(.send(sent)) }
    }
  }

  /// A task that has failed before may have had its one refund, and would pay for the probe.
  private static func lane(for node: NodeID, in queues: inout RunQueues, _ ledger: borrowing Ledger) -> LaneRef? {
    for queue in queues.queues(at: .none) + queues.homeQueues {
      guard let batch = queues.next(in: queue, ledger.batches)?.batch,
        let lane = queues.first(of: batch, in: queue)?.lane, let index = ledger.batches[batch].firstTask(in: lane),
        !ledger.batches[batch].tasks[index].hasStarted,
        Admission(index, in: batch, waiting: 1, ledger).admitsProbe(on: node, home: queue.home, ledger)
      else { continue }
      return LaneRef(batch: batch, lane: lane)
    }
    return nil
  }
}
