import Clockwork
import Messages

/// Applies the start reports of nodes. For older nodes, which report only tasks that they hold for a while, silence
/// means that the tasks have started.
struct StartTracker: Sendable {
  /// Shards on older nodes, in the order in which they were sent.
  private var silent = FIFO<ShardID>()
  private var timerDue: Instant?
  /// Whether anything waits for those shards to count as started.
  private var needsTimer = false

  /// All tasks of the shard that are not listed have started.
  func apply(_ held: [HeldTask], to shard: ShardID, _ ledger: inout Ledger) {
    let node = ledger.shards[shard].node
    if let backlog = ledger.shards[shard].windowUse {
      let isSample = ledger.shards[shard].hasGate && ledger.shards[shard].adoptedFrom == nil
      let sample = isSample ? (ledger.now - ledger.shards[shard].sentAt, backlog) : nil
      ledger.nodes[node].shardAcknowledged(tasks: ledger.shards[shard].remaining, sample: sample)
      ledger.shards[shard].acknowledge()
      ledger.agenda.touch(node)
    }
    guard !held.isEmpty || ledger.shards[shard].unstarted > 0 else { return }
    let reasons = Dictionary(held.lazy.map { ($0.index, $0.reason) }) { first, _ in first }
    for index in ledger.outstanding(in: shard) {
      ledger.setStage(reasons[index].map(Stage.held) ?? .started, of: index, in: shard)
    }
    ledger.agenda.touch(node)
  }

  mutating func awaitSilence(of shard: ShardID, _ ledger: borrowing Ledger) {
    guard ledger.shards.contains(shard) else { return }
    silent.append(shard)
    let node = ledger.shards[shard].node
    let fillsWindow = ledger.nodes[node].credit < ledger.nodes[node].freeCapacity && ledger.nodes[node].isSaturated
    needsTimer = needsTimer || fillsWindow || ledger.shards[shard].unstarted > 0
  }

  /// - Returns: the batches whose tasks now count as started.
  mutating func expireSilence(_ ledger: inout Ledger) -> [BatchID] {
    var batches: [BatchID] = []
    while let shard = silent.first {
      if ledger.shards.contains(shard), !ledger.shards[shard].isAcknowledged {
        guard ledger.now - ledger.shards[shard].sentAt >= SchedulerLimits.silenceMeansStarted else { return batches }
        apply([], to: shard, &ledger)
        batches.append(ledger.shards[shard].batch)
      }
      _ = silent.popFirst()
    }
    needsTimer = false
    return batches
  }

  mutating func arm(_ ledger: inout Ledger) {
    guard needsTimer, timerDue.map({ $0 <= ledger.now }) ?? true, let shard = silent.first else { return }
    let sentAt = ledger.shards.contains(shard) ? ledger.shards[shard].sentAt : ledger.now
    timerDue = sentAt + SchedulerLimits.silenceMeansStarted
    ledger.timers.add(sentAt + SchedulerLimits.silenceMeansStarted, .silence)
  }
}
