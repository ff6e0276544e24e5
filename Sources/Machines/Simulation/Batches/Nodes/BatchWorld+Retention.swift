import Batch
import Clockwork

/// Simulates how a node (`ShardRun` in production) handles a shard whose result stream no coordinator is reading. The
/// tasks keep running for a grace period. Their results are then retained for a longer period, and finally the shard is
/// discarded.
extension BatchWorld {
  private static let grace = Duration.seconds(60)
  private static let retention = Duration.seconds(3_600)

  /// Starts the grace period of a shard that has lost its reader.
  mutating func planLettingGo(of shard: UUIDv7, on node: Int) {
    workers[node].shelf[shard]?.isPastGrace = false
    plan(expiryOf: shard, on: node, after: Self.grace)
  }

  /// Handles the end of either period. At the end of the grace period the shard's tasks are stopped. A node that
  /// simulates an older release (`enforcesLimits` is false) also discards the results at that time.
  mutating func expire(_ shard: UUIDv7, on node: Int) {
    guard let kept = workers[node].shelf[shard], !kept.isPastGrace, workers[node].enforcesLimits,
      fault != .forgetsResults
    else { return letGo(shard, on: node, isDone: false) }
    workers[node].shelf[shard]?.isPastGrace = true
    plan(expiryOf: shard, on: node, after: Self.retention)
    guard !kept.open.isEmpty else { return }
    let detached = Set(workers[node].shelf.filter { $0.value.owner == kept.owner && $0.value.reader == nil }.keys)
    handBack(on: node) { detached.contains($0.shard) }
    cancelRuns(on: node) { $0.shard == shard }
  }

  private mutating func plan(expiryOf shard: UUIDv7, on node: Int, after wait: Duration) {
    guard let round = workers[node].shelf[shard]?.round else { return }
    heap.plan(.letsGo(node, life: workers[node].life, shard, round: round), at: now + wait)
  }

  /// Removes a shard from the node and cancels its attempts.
  ///
  /// - Parameter isDone: whether the coordinator has confirmed that it no longer needs the shard.
  mutating func letGo(_ shard: UUIDv7, on node: Int, isDone: Bool) {
    guard let kept = workers[node].shelf.removeValue(forKey: shard) else { return }
    if !isDone { workers[node].knowsSince = max(workers[node].knowsSince, kept.takenAt) }
    cancelRuns(on: node) { $0.shard == shard }
  }
}
