internal import Clockwork
internal import Loop
internal import Messages

/// Keeps a node that was frozen, as in a paused container, from continuing tasks that may be `unknown` by now. Such a
/// node has slept through its grace period, and wakes up with requests that are ready to leave.
///
/// Guarded by: the task pool's event loop.
final class StallGuard {
  private let limit: Duration
  private let pool: TaskPool
  private var lastTick = MonotonicClock.now
  private var refusesShardsUntil = Instant.zero

  init(grace: Duration, pool: TaskPool) {
    limit = grace + GraceLimits.stallMargin
    self.pool = pool
  }

  /// Whether a shard that arrives now may have been in a socket's buffer since before a stall.
  var refusesShards: Bool { pool.loop.now - lastTick > limit || pool.loop.now < refusesShardsUntil }

  /// Call this once a second.
  func tick(stopping shards: @autoclosure () -> [ShardRun]) {
    let now = MonotonicClock.now
    if case let stall = now - exchange(&lastTick, with: now), stall > limit {
      pool.log.warning(
        "node_stalled", ["seconds": "\(Int(stall.inSeconds))", "effect": "it stops the tasks of its coordinators"])
      refusesShardsUntil = now + Limits.staleShardWindow
      for shard in shards() { shard.stopTasks() }
    }
    // Each loop gets the evictions first, so no request leaves in between.
    for runner in pool.runners { runner.loop.execute { [limit] in runner.countsAsStalledAt = now + limit } }
  }
}
