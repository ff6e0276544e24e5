import Batch
import Clockwork

/// Simulates how a node (`ShardRun` in production) handles a shard whose result stream no coordinator is reading. The
/// tasks keep running for a grace period. Their results are then retained for a longer period, and finally the shard is
/// discarded.
extension BatchWorld {
  /// How long the tasks of a shard without a reader keep running.
  private static let grace = Duration.seconds(60)
  /// How long the results are retained after the grace period.
  private static let retention = Duration.seconds(3_600)

  /// Starts the grace period of a shard that has lost its reader.
  mutating func startGracePeriod(of shard: UUIDv7, on node: Int) {
    nodes[node].shards[shard]?.isPastGrace = false
    plan(expiryOf: shard, on: node, after: Self.grace)
  }

  /// Handles the end of either period. At the end of the grace period the shard's tasks are stopped.
  mutating func expire(_ shard: UUIDv7, on node: Int) {
    guard let stored = nodes[node].shards[shard], !stored.isPastGrace, fault != .forgetsResults else {
      return discardShard(shard, on: node, isDone: false)
    }
    nodes[node].shards[shard]?.isPastGrace = true
    plan(expiryOf: shard, on: node, after: Self.retention)
    guard !stored.unfinished.isEmpty else { return }
    // Return the unstarted tasks of all of this coordinator's unread shards first. Otherwise they would start in the
    // capacity that the cancellation frees.
    let detached = Set(nodes[node].shards.filter { $0.value.owner == stored.owner && $0.value.reader == nil }.keys)
    handBack(on: node) { detached.contains($0.shard) }
    cancelRuns(on: node) { $0.shard == shard }
  }

  private mutating func plan(expiryOf shard: UUIDv7, on node: Int, after wait: Duration) {
    guard let generation = nodes[node].shards[shard]?.readerGeneration else { return }
    eventQueue.plan(.shardExpires(node, life: nodes[node].life, shard, round: generation), at: now + wait)
  }

  /// Removes a shard from the node and cancels its attempts.
  ///
  /// - Parameter isDone: whether the coordinator has confirmed that it no longer needs the shard.
  mutating func discardShard(_ shard: UUIDv7, on node: Int, isDone: Bool) {
    guard let stored = nodes[node].shards.removeValue(forKey: shard) else { return }
    // If the node does not have a shard that was sent after `remembersSince`, the coordinator may conclude that the
    // shard never arrived. That must not be concluded about this shard, so the time moves up to its acceptance.
    if !isDone { nodes[node].remembersSince = max(nodes[node].remembersSince, stored.acceptedAt) }
    cancelRuns(on: node) { $0.shard == shard }
  }
}
