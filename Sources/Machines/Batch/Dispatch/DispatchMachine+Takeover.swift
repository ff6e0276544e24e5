import Clockwork
import Messages

/// The takeover: after a restart or failover, the coordinator recovers the batches that an earlier process started. It
/// holds them back in `takeover` while it asks each node which shards the node still has, so that running tasks are not
/// sent twice. It then passes the batches to the scheduler and re-attaches to those shards (resumes their result
/// streams).
///
/// An inquiry is one numbered request for a node's shards. `ways` holds the state of each shard in flight.
extension DispatchMachine {
  /// Asks all known nodes for their shards. The restored batches wait only briefly for the responses.
  mutating func beginTakeover(at now: Instant, into effects: inout [Effect]) {
    guard takeover.count > 0 else { return }
    takeover.begin()
    timers.add(now + grace, .forgetUnseen)
    if expectedNodes != nil { limitWaiting(at: now) }
    for node in nodes.keys.sorted() { ask(node, at: now, into: &effects) }
    giveOutIfReady(into: &effects)
  }

  /// Starts the timeout for the nodes' responses, once the first node is known.
  private mutating func limitWaiting(at now: Instant) {
    guard !takeover.isLimited else { return }
    takeover.isLimited = true
    timers.add(now + DispatchLimits.takeoverWait, .giveOut)
  }

  /// Asks a node that is seen for the first time which shards it retains from an earlier coordinator.
  mutating func ask(_ node: String, at now: Instant, into effects: inout [Effect]) {
    guard let inquiry = takeover.beginInquiry(of: node) else { return }
    limitWaiting(at: now)
    effects.append(.ask(node, inquiry: inquiry))
  }

  /// Handles a node's list of shards. The node is asked to discard shards of batches that are not being taken over.
  mutating func take(
    _ shards: [RetainedShard], keptBy node: String, _ inquiry: Int, into effects: inout [Effect]
  ) {
    guard takeover.isCurrent(inquiry, of: node) else { return }
    let earlier = takeover.fromBefore(shards)
    for stray in takeover.take(earlier, of: node) { effects.append(.forget(wireID: stray.id, node: node)) }
    giveOutIfReady(into: &effects)
  }

  /// Schedules a retry of a failed inquiry, because the node may still have all its shards and may respond soon.
  mutating func askLater(
    _ node: String, _ inquiry: Int, _ why: String, at now: Instant, into effects: inout [Effect]
  ) {
    guard takeover.isCurrent(inquiry, of: node), let pause = takeover.pauseBeforeAsking(node, grace: grace, at: now)
    else { return }
    effects.append(.tell(.notAsked(node, why: why)))
    timers.add(now + pause, .ask(node, inquiry: inquiry))
  }

  mutating func askAgain(_ node: String, _ inquiry: Int, into effects: inout [Effect]) {
    if takeover.isCurrent(inquiry, of: node) { effects.append(.ask(node, inquiry: inquiry)) }
  }

  private mutating func giveOutIfReady(into effects: inout [Effect]) {
    if takeover.isReady(for: expectedNodes) { giveOut(into: &effects) }
  }

  /// Passes the waiting batches to the scheduler, or only the batch `id` if one is given. Sending is suspended until
  /// the scheduler has all of them, because the running tasks of every batch count toward the limits.
  mutating func giveOut(_ id: UUIDv7? = nil, into effects: inout [Effect]) {
    let batches = takeover.giveOut(id) { [nodes] in nodes[$0]?.report.shardHistory }
    guard !batches.isEmpty else { return }
    tell(.full(true))
    defer { tell(.full(sendsNothing)) }
    for batch in batches {
      if !batch.ends.isEmpty { effects.append(.ended(batch.ends)) }
      tell(.batchAdded(batch.id, batch.table))
      if !batch.change.isEmpty { tell(.change(batch.id, batch.change)) }
      if batch.isPaused { tell(.pause(batch.id, true)) }
      for part in batch.additions { tell(.tasksAdded(batch.id, part)) }
      if batch.settledParents > 0 { tell(.parentsSettled(batch.id, count: batch.settledParents)) }
      if batch.isClosed { tell(.batchClosed(batch.id)) }
      if batch.isCancelled { tell(.cancel(batch.id)) }
    }
  }

  // MARK: Shards sent by an earlier coordinator

  /// Starts tracking such a shard, and re-attaches to it as soon as its node is known.
  mutating func adopt(_ shard: Shard, _ wireID: UUIDv7, into effects: inout [Effect]) {
    takeover.noteOwn(wireID)
    let total = max(scheduler.taskCount(of: shard.batch) ?? 0, shard.entries.count)
    ways[shard.id] = ShardWay(shard, wireID: wireID, resultsAtMost: total)
    guard nodes[shard.node] != nil else { return takeover.awaitNode(shard.node, for: shard.id) }
    attach(shard.id, into: &effects)
  }

  mutating func attachUnseen(of node: String, at now: Instant, into effects: inout [Effect]) {
    for id in takeover.removeShards(awaiting: node) where ways[id]?.isUnseen == true {
      attach(id, into: &effects)
      if ways[id]?.isUnwanted == true { cancelShard(id, into: &effects) }
    }
  }

  /// The adopted shards whose node has not been seen since this process started.
  private var unseen: [ShardID] {
    ways.filter { if case .unseen = $0.value.phase { true } else { false } }.keys.sorted { $0.slot < $1.slot }
  }

  /// Ends the takeover when the grace period (`--grace`) expires. A node that has not come back by then has discarded
  /// its shards, so they end as broken.
  mutating func forgetUnseen(at now: Instant, into effects: inout [Effect]) {
    guard takeover.count == 0 else {
      // The shards of batches that are still waiting are adopted only once the scheduler has the batches. So pass them
      // on first, then try again.
      giveOut(into: &effects)
      return timers.add(now + .nanoseconds(1), .forgetUnseen)
    }
    takeover.end()
    var gone: Set<String> = []
    for id in unseen {
      if let node = ways.removeValue(forKey: id)?.shard.node { gone.insert(node) }
      tell(.shardEnded(id, .broken))
    }
    for node in gone.sorted() { tell(.nodeGone(name: node)) }
  }
}
