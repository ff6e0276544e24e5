import Clockwork
import Messages

/// Consistency checks for the ledger (the scheduler's state). Each check recomputes cached counters from the individual
/// tasks and compares the results. Debug builds check small batches after every input.
enum Audit {
  static func smallBatchesAreConsistent(_ ledger: Ledger) -> Bool {
    ledger.batches.ids.allSatisfy { ledger.batches[$0].tasks.count > 256 || isConsistent(ledger.batches[$0]) }
      && ledger.nodes.ids.allSatisfy { ledger.nodes[$0].outstanding >= 0 && ledger.nodes[$0].openShards >= 0 }
  }

  static func isFullyConsistent(_ ledger: Ledger) -> Bool {
    ledger.batches.ids.allSatisfy { isConsistent(ledger.batches[$0]) } && nodesAreConsistent(ledger)
      && keysAreConsistent(ledger)
  }

  /// Checks the batch's counts by task state, by lane (a queue of similar tasks) and by task type, and its record of
  /// hedged tasks (slow tasks that run as two copies).
  private static func isConsistent(_ batch: BatchState) -> Bool {
    var counts = TaskCounts()
    var held = ReasonCounts()
    var hedged = 0
    for task in batch.tasks {
      counts.add(task.state)
      if task.state == .running, let reason = task.stage.holdReason { held[reason] += 1 }
      if task.isHedged { hedged += 1 }
    }
    let copies = batch.stragglers.copies
    guard hedged == copies.count,
      copies.keys.allSatisfy({ batch.tasks[$0].isHedged && batch.tasks[$0].state == .running }),
      counts == batch.counts, held == batch.held, !batch.hasEnded
    else { return false }
    var tally = LaneTally()
    var inLanes = 0
    var runnable = 0
    for lane in batch.lanes {
      guard lane.state != .idle || lane.count == 0 else { return false }
      tally.add(Int(lane.count), in: lane.state)
      inLanes += Int(lane.count)
      if lane.isRunnable { runnable += batch.kinds[Int(lane.kind)].runnable(of: Int(lane.count)) }
    }
    let byType = batch.types.reduce(SIMD3<Int>.zero) { $0 &+ SIMD3($1.waiting, $1.runnable, $1.dispatched) }
    guard byType == SIMD3(counts.waiting, runnable, counts.running) else { return false }
    // Tasks that are suspected of crashing nodes (`losses.waiting`) are queued outside the lanes.
    return tally == batch.queued && (batch.isCancelled || inLanes + batch.losses.waiting.count == counts.queued)
  }

  /// Checks the task counts of each shard and each node.
  private static func nodesAreConsistent(_ ledger: Ledger) -> Bool {
    // Per node: the outstanding tasks, the unacknowledged ones, and those that were on a node when it went down.
    var counts: [NodeID: SIMD3<Int>] = [:]
    for id in ledger.shards.ids {
      let shard = ledger.shards[id]
      let tasks = ledger.outstanding(in: id).map { ledger.batches[shard.batch].tasks[$0] }
      guard tasks.count == shard.remaining, tasks.count(where: { $0.stage != .started }) == shard.unstarted else {
        return false
      }
      counts[shard.node, default: .zero] &+= [
        tasks.count, shard.isAcknowledged ? 0 : tasks.count, tasks.count { $0.hasLosses },
      ]
    }
    return ledger.nodes.ids.allSatisfy { id in
      let node = ledger.nodes[id]
      return counts[id] ?? .zero == [node.outstanding, node.window.unacknowledged, node.crashes.marked]
    }
  }

  /// Checks the queued and outstanding tasks of each key (a host, or a custom string that groups tasks).
  private static func keysAreConsistent(_ ledger: Ledger) -> Bool {
    var counts: [TaskKey: (occupancy: Occupancy, queued: Int32)] = [:]
    for batch in ledger.batches.ids {
      for lane in ledger.batches[batch].lanes.prefix(SchedulerLimits.maxLanesCounted) where lane.count > 0 {
        if let key = lane.target.effectiveKey { counts[key, default: (Occupancy(), 0)].queued += Int32(lane.count) }
      }
    }
    for shard in ledger.shards.ids {
      for index in ledger.outstanding(in: shard) {
        let batch = ledger.shards[shard].batch
        guard let key = ledger.target(of: index, in: batch).effectiveKey else { continue }
        let transition = Transition(from: nil, to: ledger.batches[batch].tasks[index].stage)
        counts[key, default: (Occupancy(), 0)].occupancy.apply(transition)
      }
    }
    let active = ledger.keys.activity.filter { !$0.isIdle }
    return active.count == counts.count
      && active.allSatisfy { counts[$0.key]?.occupancy == $0.occupancy && counts[$0.key]?.queued == $0.queued }
  }
}
