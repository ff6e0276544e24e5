import Batch
import Clockwork
import Gate
import Messages

/// Simulates how a node (`ShardRun` in production) handles a shard whose result stream no coordinator is reading. The
/// tasks keep running as long as the production `GraceMachine` allows. Their results are then retained for a longer
/// period, and finally the shard is discarded.
extension BatchWorld {
  /// How long the results are retained after the tasks have stopped.
  private static let retention = Duration.seconds(3_600)

  /// Starts the grace period of a shard that has lost its reader.
  mutating func startGracePeriod(of shard: UUIDv7, on node: Int) {
    nodes[node].shards[shard]?.period = .grace
    nodes[node].shards[shard]?.grace.detached(at: now)
    lookForCoordinator(of: shard, on: node)
    planGraceDeadline(of: shard, on: node)
  }

  mutating func planGraceDeadline(of shard: UUIDv7, on node: Int) {
    guard let deadline = nodes[node].shards[shard]?.grace.deadline else { return }
    plan(expiryOf: shard, on: node, after: max(.zero, deadline - now))
  }

  /// Lets each node find out which coordinator processes are gone.
  mutating func lookForCoordinators() {
    for node in nodes.indices {
      for shard in Array(nodes[node].shards.keys) { lookForCoordinator(of: shard, on: node) }
    }
  }

  /// A node that can reach the coordinator's host finds the port closed, or a new process there.
  private mutating func lookForCoordinator(of shard: UUIDv7, on node: Int) {
    guard let stored = nodes[node].shards[shard], fault != .neverExtends else { return }
    let seat = seats[self.seat(ofLife: stored.life)]
    let isGone = seat.life != stored.life || seat.coordinator == nil && !seat.isHostOff
    guard isGone && !nodes[node].isPartitioned || fault == .extendsInSilence else { return }
    nodes[node].shards[shard]?.grace.coordinatorIsGone()
  }

  /// Handles the end of the shard's current period.
  mutating func expire(_ shard: UUIDv7, on node: Int) {
    switch nodes[node].shards[shard]?.period {
    case .grace: endGrace(of: shard, on: node)
    case .extension:
      for run in nodes[node].sortedRuns where run.shard == shard { checkers.grace.timedOut(run) }
      stopTasks(of: shard, on: node)
    case .retention: discardShard(shard, on: node, isDone: false)
    case nil: break
    }
  }

  private mutating func endGrace(of shard: UUIDv7, on node: Int) {
    guard let stored = nodes[node].shards[shard] else { return }
    // The connection of a re-attachment breaks during its probation if the response is not acknowledged.
    if let reader = stored.reader, nodes[node].isPartitioned, requests[reader]?.receivedCount ?? 0 < 2 {
      nodes[node].shards[shard]?.setReader(nil)
      fail(reader, .broken(reason: "reset", isRefused: false))
      return startGracePeriod(of: shard, on: node)
    }
    guard let verdict = nodes[node].shards[shard]?.grace.wake(at: now), verdict != .recovered else { return }
    guard fault != .forgetsResults else { return discardShard(shard, on: node, isDone: false) }
    if !stored.unfinished.isEmpty {
      // Return the unstarted tasks of all of this coordinator's unread shards first. Otherwise they would start in the
      // capacity that the cancellation frees.
      let detached = Set(nodes[node].shards.filter { $0.value.owner == stored.owner && $0.value.reader == nil }.keys)
      handBack(on: node) { detached.contains($0.shard) }
    }
    guard verdict == .extend else { return stopTasks(of: shard, on: node) }
    cancelRuns(on: node) { $0.shard == shard && $0.task.isRepeatable }
    let timeout = nodes[node].sortedRuns.filter { $0.shard == shard }.map(\.task.timeout).max() ?? .zero
    nodes[node].shards[shard]?.period = .extension
    plan(expiryOf: shard, on: node, after: GraceLimits.extension(forTimeout: timeout))
  }

  private mutating func stopTasks(of shard: UUIDv7, on node: Int) {
    nodes[node].shards[shard]?.period = .retention
    plan(expiryOf: shard, on: node, after: Self.retention)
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
