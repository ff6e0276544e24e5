internal import Clockwork
internal import Loop

/// Keeps a `KillTimer` set for the `ShardWorkers` of each shard. A stalled node cannot stop its workers, and they may
/// keep running, or wake up before it does.
///
/// Guarded by: the task pool's event loop.
final class WorkerDeadlines: @unchecked Sendable {
  /// Shards with the same deadline share a timer, because each timer is a process.
  private struct Deadline: Hashable {
    let clock: KillTimer.Clock
    /// The second of the monotonic clock at which an outage ends the tasks. Nil if the stall limit comes first.
    let second: Int64?
  }

  private let stallLimit: Duration
  private let pool: TaskPool
  private var timers: [Deadline: KillTimer] = [:]
  private var isScanning = false
  private var hasWarned = false

  init(stallLimit: Duration, pool: TaskPool) {
    // The extra second keeps a timer from expiring while the renewal of a node that was just in time is under way.
    self.stallLimit = stallLimit + .seconds(1)
    self.pool = pool
  }

  func willStart(_ shard: ShardRun) {
    guard let workers = shard.workersAtStake else { return }
    workers.move(to: timer(for: Deadline(clock: clock(of: shard), second: nil)))
  }

  /// Call this once a second.
  func renew(_ shards: some Collection<ShardRun>) {
    let now = MonotonicClock.now
    let atStake = shards.filter { $0.workersAtStake != nil }
    let seconds = atStake.map { shard in
      shard.stoppedBy.flatMap { $0 < now + stallLimit ? $0.nanoseconds / 1_000_000_000 + 1 : nil }
    }
    // Beyond the limit on timers, a shard gets an earlier deadline.
    let lastSecond = Set(seconds.compactMap(\.self)).sorted().prefix(Limits.maxOutageKillTimers).last ?? .max
    let deadlines = zip(atStake, seconds).map { Deadline(clock: clock(of: $0), second: $1.map { min($0, lastSecond) }) }
    let inUse = Set(deadlines)
    if timers.values.contains(where: \.hasFailed) { warn("the helper process exited at its start") }
    // An idle timer for the stall limit is kept for the next shard.
    timers = timers.filter { !$1.hasExpired && ($0.second == nil || inUse.contains($0)) }
    for (deadline, timer) in timers { timer.expire(after: timeLeft(until: deadline)) }
    for (shard, deadline) in zip(atStake, deadlines) {
      guard timeLeft(until: deadline) > .zero else {
        shard.workersAtStake?.kill()
        continue
      }
      shard.workersAtStake?.move(to: timer(for: deadline))
    }
    if !atStake.isEmpty { followStrays() }
  }

  /// A coordinator on the same machine is suspended together with the node.
  private func clock(of shard: ShardRun) -> KillTimer.Clock { shard.sharesMachineWithCoordinator ? .monotonic : .boot }

  private func timeLeft(until deadline: Deadline) -> Duration {
    deadline.second.map { Instant.zero + .seconds($0) - MonotonicClock.now } ?? stallLimit
  }

  private func timer(for deadline: Deadline) -> KillTimer? {
    if let timer = timers[deadline], !timer.hasExpired { return timer }
    do throws(LoopError) {
      let timer = try KillTimer(deadline.clock, notifying: pool.runners[0].workers.watchdog, on: pool.loop)
      timer.expire(after: timeLeft(until: deadline))
      timers[deadline] = timer
      return timer
    } catch {
      warn("\(error)")
      return nil
    }
  }

  private func followStrays() {
    guard !exchange(&isScanning, with: true) else { return }
    pool.loop.spawn { [self] in
      defer { isScanning = false }
      guard let groups = try? await BlockingCall.run("worker-strays", on: pool.loop, MarkedGroups.init) else { return }
      for timer in timers.values { timer.follow(groups) }
    }
  }

  private func warn(_ cause: String) {
    guard !exchange(&hasWarned, with: true) else { return }
    pool.log.warning("strays_unwatched", ["cause": cause, "effect": "workers may keep running if the node is frozen"])
  }
}
