import Clockwork
import Messages

/// The takeover: after a restart or failover, the coordinator recovers the batches that an earlier process started. It
/// holds them back in `takeover` while it asks each node which shards the node still has, so that running tasks are not
/// sent twice. It then passes the batches to the scheduler and re-attaches to those shards (resumes their result
/// streams).
///
/// An inquiry is one numbered request for a node's shards. `transfers` holds the state of each shard in flight.
extension DispatchMachine {
  /// Asks all known nodes for their shards. The restored batches wait only briefly for the responses.
  mutating func beginTakeover(at now: Instant, into effects: inout [Effect]) {
    guard takeover.count > 0 else { return }
    takeover.begin(at: now)
    timers.add(now + grace, .takeoverEnds)
    if expectedNodes != nil { startTakeoverTimeout(at: now) }
    for node in nodes.keys.sorted() { requestShardList(node, at: now, into: &effects) }
    releaseBatchesIfReady(into: &effects)
  }

  /// Starts the timeout after which the restored batches are passed to the scheduler even if some nodes have not listed
  /// their shards. Only the first call has an effect.
  private mutating func startTakeoverTimeout(at now: Instant) {
    guard !takeover.hasStartedTimeout else { return }
    takeover.hasStartedTimeout = true
    timers.add(now + DispatchLimits.takeoverWait, .releaseBatches)
  }

  /// Asks a node that is seen for the first time which shards it retains from an earlier coordinator.
  mutating func requestShardList(_ node: String, at now: Instant, into effects: inout [Effect]) {
    guard let inquiry = takeover.beginInquiry(of: node) else { return }
    startTakeoverTimeout(at: now)
    effects.append(.listShards(node, inquiry: inquiry))
  }

  /// Handles a node's list of shards. The node is asked to discard shards of batches that are not being taken over.
  mutating func handleShardList(
    _ shards: [RetainedShard], retainedBy node: String, _ inquiry: Int, into effects: inout [Effect]
  ) {
    guard takeover.isCurrent(inquiry, of: node) else { return }
    let earlier = takeover.inheritedShards(shards)
    for stray in takeover.recordShards(earlier, of: node) { effects.append(.forget(wireID: stray.id, node: node)) }
    releaseBatchesIfReady(into: &effects)
  }

  /// Schedules a retry of a failed inquiry, because the node may still have all its shards and may respond soon.
  mutating func scheduleInquiryRetry(
    _ node: String, _ inquiry: Int, _ reason: String, at now: Instant, into effects: inout [Effect]
  ) {
    guard takeover.isCurrent(inquiry, of: node), let delay = takeover.inquiryRetryDelay(node, grace: grace, at: now)
    else { return }
    effects.append(.log(.listingFailed(node, reason: reason)))
    timers.add(now + delay, .retryInquiry(node, inquiry: inquiry))
  }

  mutating func retryInquiry(_ node: String, _ inquiry: Int, into effects: inout [Effect]) {
    if takeover.isCurrent(inquiry, of: node) { effects.append(.listShards(node, inquiry: inquiry)) }
  }

  /// Passes the restored batches to the scheduler if every node in the cluster has listed its shards.
  private mutating func releaseBatchesIfReady(into effects: inout [Effect]) {
    if takeover.isReady(for: expectedNodes) { releaseBatches(into: &effects) }
  }

  /// Passes the waiting batches to the scheduler, or only the batch `id` if one is given. Sending is suspended until
  /// the scheduler has all of them, because the running tasks of every batch count toward the limits.
  mutating func releaseBatches(_ id: UUIDv7? = nil, into effects: inout [Effect]) {
    let batches = takeover.release(id) { [nodes] in nodes[$0]?.report.shardHistory }
    guard !batches.isEmpty else { return }
    // `resultStorageFull` is the scheduler's switch for suspending all sends, whatever the reason.
    notifyScheduler(.resultStorageFull(true))
    defer { notifyScheduler(.resultStorageFull(isSendingSuspended)) }
    for batch in batches {
      if !batch.recoveredResults.isEmpty { effects.append(.ended(batch.recoveredResults)) }
      notifyScheduler(.batchAdded(batch.id, batch.table))
      if !batch.change.isEmpty { notifyScheduler(.change(batch.id, batch.change)) }
      if batch.isPaused { notifyScheduler(.pause(batch.id, true)) }
      for part in batch.additions { notifyScheduler(.tasksAdded(batch.id, part)) }
      if batch.settledParents > 0 { notifyScheduler(.parentsSettled(batch.id, count: batch.settledParents)) }
      if batch.isClosed { notifyScheduler(.batchClosed(batch.id)) }
      if batch.isCancelled { notifyScheduler(.cancel(batch.id)) }
    }
  }

  // MARK: Shards sent by an earlier coordinator

  /// Starts tracking a shard that an earlier coordinator sent, and re-attaches to it as soon as its node is known.
  mutating func adopt(_ shard: Shard, _ wireID: UUIDv7, at now: Instant, into effects: inout [Effect]) {
    takeover.recordOwnShard(wireID)
    // The shard's entries list only the tasks whose results are still needed, so the node may have more results.
    let total = max(scheduler.taskCount(of: shard.batch) ?? 0, shard.entries.count)
    transfers[shard.id] = ShardTransfer(shard, wireID: wireID, maxResults: total)
    guard nodes[shard.node] == nil else { return attach(shard.id, into: &effects) }
    takeover.awaitNode(shard.node, for: shard.id)
    beginOutage(of: shard.id, at: takeover.beganAt ?? now, into: &effects)
  }

  /// Re-attaches to the adopted shards that were waiting for this node to appear.
  mutating func attachUnseen(of node: String, at now: Instant, into effects: inout [Effect]) {
    for id in takeover.removeShards(awaiting: node) where transfers[id]?.isUnseen == true {
      attach(id, into: &effects)
      if transfers[id]?.isCancelled == true { cancelShard(id, into: &effects) }
    }
  }

  /// Ends the takeover when the grace period (`--grace`) expires. A node that has not come back by then has stopped its
  /// repeatable tasks, and the journal names the shards of the others.
  mutating func endTakeover(into effects: inout [Effect]) {
    releaseBatches(into: &effects)
    takeover.end()
  }
}
