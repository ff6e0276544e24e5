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
  private var isGuardingWorkers = false

  init(grace: Duration, pool: TaskPool) {
    limit = Stall.limit(grace: grace)
    self.pool = pool
    tick([])
  }

  private var workers: WorkerPools { pool.runners[0].workers }

  /// Whether a shard that arrives now may have been in a socket's buffer since before a stall.
  var refusesShards: Bool { BootClock.now - lastTick.boot > limit || pool.loop.now < refusesShardsUntil }

  func willStart(_ shard: ShardRun) { if shard.hasWorkersAtStake, !isGuardingWorkers { guardWorkers(true) } }

  /// Call this once a second.
  func tick(_ shards: some Collection<ShardRun>) {
    let now = (monotonic: MonotonicClock.now, boot: BootClock.now)
    let before = exchange(&lastTick, with: now)
    let frozen = now.monotonic - before.monotonic
    let stall = Stall(frozen: frozen, suspended: now.boot - before.boot - frozen)
    if stall.length > Limits.minStall { resume(Array(shards), after: stall) }
    guardWorkers(shards.contains(where: \.hasWorkersAtStake))
    // Each loop gets the evictions first, so no request leaves in between.
    for runner in pool.runners { runner.loop.execute { [limit] in runner.countAsStalled(from: now.boot + limit) } }
  }

  private func resume(_ shards: [ShardRun], after stall: Stall) {
    if stall.length > limit { refusesShardsUntil = pool.loop.now + Limits.staleShardWindow }
    var overdue: [ShardRun] = []
    for shard in shards where !shard.hasEnded {
      let seen = shard.sharesMachineWithCoordinator ? stall.onSameMachine : stall
      if seen.length > limit { overdue.append(shard) } else { shard.resume(after: seen) }
    }
    guard !overdue.isEmpty else { return }
    pool.log.warning(
      "node_stalled",
      ["seconds": "\(Int(stall.length.inSeconds))", "effect": "it stops the tasks of its coordinators"])
    // No time is left in which a worker could clean up.
    if overdue.contains(where: \.hasWorkersAtStake) { workers.killProcesses(on: pool.loop) }
    for shard in overdue { shard.stopTasks() }
  }

  /// Workers keep running while only the node's process is frozen, so another process must stop them.
  private func guardWorkers(_ isNeeded: Bool) {
    guard isNeeded || isGuardingWorkers else { return }
    isGuardingWorkers = isNeeded
    workers.expectHeartbeat(within: isNeeded ? limit : nil)
  }
}
