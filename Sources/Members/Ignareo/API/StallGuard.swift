internal import Clockwork
internal import Gate
internal import Loop
internal import Messages

/// Keeps a node from continuing tasks that may have become `unknown` during a `Stall`. Such a node has slept through
/// its grace period, and wakes up with requests that are ready to leave.
///
/// Guarded by: the task pool's event loop.
final class StallGuard {
  private let limit: Duration
  private let pool: TaskPool
  private var lastTick = (monotonic: MonotonicClock.now, boot: BootClock.now)
  private var refusesShardsUntil = Instant.zero
  private let workerDeadlines: WorkerDeadlines

  init(grace: Duration, pool: TaskPool) {
    limit = Stall.limit(grace: grace)
    self.pool = pool
    workerDeadlines = WorkerDeadlines(stallLimit: limit, pool: pool)
    tick([])
  }

  /// Whether a shard that arrives now may have been in a socket's buffer since before a stall.
  var refusesShards: Bool { BootClock.now - lastTick.boot > limit || pool.loop.now < refusesShardsUntil }

  func willStart(_ shard: ShardRun) { workerDeadlines.willStart(shard) }

  /// Call this once a second.
  func tick(_ shards: some Collection<ShardRun>) {
    let now = (monotonic: MonotonicClock.now, boot: BootClock.now)
    let before = exchange(&lastTick, with: now)
    let frozen = now.monotonic - before.monotonic
    let stall = Stall(frozen: frozen, suspended: now.boot - before.boot - frozen)
    if stall.length > Limits.minStall { resume(Array(shards), after: stall) }
    // An outage that has already begun leaves less time for the next stall.
    let timeLeft = shards.lazy.compactMap(\.stoppedBy).min().map { $0 - now.monotonic } ?? limit
    let allowance = min(limit, max(timeLeft, Limits.minStall))
    workerDeadlines.renew(shards)
    // Each loop gets the evictions first, so no request leaves in between.
    for runner in pool.runners { runner.loop.execute { runner.countAsStalled(from: now.boot + allowance) } }
  }

  private func resume(_ shards: [ShardRun], after stall: Stall) {
    if stall.length > limit { refusesShardsUntil = pool.loop.now + Limits.staleShardWindow }
    var overdue: [ShardRun] = []
    for shard in shards where !shard.hasEnded {
      let seen = shard.sharesMachineWithCoordinator ? stall.onSameMachine : stall
      let isOverdue = seen.length > limit || shard.stoppedBy ?? .distantFuture < pool.loop.now + seen.suspended
      if isOverdue { overdue.append(shard) } else { shard.resume(after: seen) }
    }
    guard !overdue.isEmpty else { return }
    let effect = "it stops the tasks of its coordinators, and kills the worker processes of non-repeatable ones"
    pool.log.warning("node_stalled", ["seconds": "\(Int(stall.length.inSeconds))", "effect": effect])
    for shard in overdue {
      // No time is left in which a worker could clean up.
      shard.workersAtStake?.kill()
      shard.stopTasks()
    }
  }
}
