import Clockwork
import Messages

/// What an earlier coordinator began.
extension DispatchMachine {
  /// Whoever is there will be asked, but not waited for very long.
  mutating func beginTakeover(at now: Instant, into effects: inout [Effect]) {
    guard takeover.count > 0 else { return }
    takeover.begin()
    timers.add(now + grace, .forgetUnseen)
    if expectedNodes != nil { limitWaiting(at: now) }
    for node in nodes.keys.sorted() { ask(node, at: now, into: &effects) }
    giveOutIfReady(into: &effects)
  }

  /// From the first node on, the others have so long to say what they hold.
  private mutating func limitWaiting(at now: Instant) {
    guard !takeover.isLimited else { return }
    takeover.isLimited = true
    timers.add(now + DispatchLimits.takeoverWait, .giveOut)
  }

  /// Asks a node what it holds of an earlier coordinator, when it is seen for the first time.
  mutating func ask(_ node: String, at now: Instant, into effects: inout [Effect]) {
    guard let inquiry = takeover.beginInquiry(of: node) else { return }
    limitWaiting(at: now)
    effects.append(.ask(node, inquiry: inquiry))
  }

  mutating func take(
    _ shards: [RetainedShard], keptBy node: String, _ inquiry: Int, into effects: inout [Effect]
  ) {
    guard takeover.isCurrent(inquiry, of: node) else { return }
    let earlier = takeover.fromBefore(shards)
    for stray in takeover.take(earlier, of: node) { effects.append(.forget(wireID: stray.id, node: node)) }
    giveOutIfReady(into: &effects)
  }

  /// Nothing is known of it: it may hold all that it had, and it may say so in a moment.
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

  /// Gives the scheduler the batches that have waited, or this one alone. It sends nothing of one before it has all:
  /// what runs of the others has its places at limits, too.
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

  // MARK: Shards that nodes have from before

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

  private var unseen: [ShardID] {
    ways.filter { if case .unseen = $0.value.phase { true } else { false } }.keys.sorted { $0.slot < $1.slot }
  }

  /// A node that has not come back by now has forgotten what it held.
  mutating func forgetUnseen(at now: Instant, into effects: inout [Effect]) {
    guard takeover.count == 0 else {
      // What the scheduler makes of these is known when it has them.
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
