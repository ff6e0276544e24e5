internal import Clockwork
internal import Loop
internal import Messages
internal import Role

/// Waits for the tasks of a node that is shutting down, and stops those that may not take any longer.
///
/// Guarded by: the task pool's event loop.
final class NodeDrain: @unchecked Sendable {
  /// When a drain stops tasks, and which ones. Any others run until their own timeouts.
  struct Policy {
    let timeout: Duration
    let eviction: Eviction
  }

  /// Nil unless the drain is waiting for tasks.
  private(set) var wait: DrainWait?
  /// Called with each wait that is logged.
  var onWait: (DrainWait) -> Void = { _ in }
  /// Whether gossip lists a live, active coordinator.
  var hasCoordinator: () -> Bool = { true }
  private let pool: TaskPool
  private var throttle = DrainWait.Throttle()

  init(_ pool: TaskPool) { self.pool = pool }

  /// Returns once all tasks have ended. The pool must be draining.
  ///
  /// - Throws: `CancellationError`.
  func awaitTasks(_ policy: Policy) async throws {
    let deadline = MonotonicClock.now + policy.timeout
    defer { wait = nil }
    try await awaitIdle(until: deadline, evictionAt: deadline, policy)
    guard !pool.isIdle else { return }
    if policy.eviction == .all {
      pool.log.warning("drain_timeout", ["way_out": "without --drain-timeout, non-restartable tasks can finish"])
    }
    await pool.evict(policy.eviction)
    throttle = DrainWait.Throttle()
    try await awaitIdle(until: .distantFuture, evictionAt: deadline, policy)
  }

  /// Returns once the results have been delivered. Call this after `awaitTasks`.
  ///
  /// A coordinator whose connection broke counts as a reader during its grace period. The results of non-repeatable
  /// tasks exist nowhere else, so unless the policy bounds all waits, they also wait for a coordinator to start, for as
  /// long as the node retains them.
  ///
  /// - Parameter deadline: when the policy's timeout expires or has expired.
  /// - Throws: `CancellationError`.
  func awaitReaders(
    _ policy: Policy, until deadline: Instant, of shards: ShardEndpoints, hasUnsentResponses: () -> Bool
  ) async throws {
    let isBounded = policy.eviction == .all
    let flushDeadline = max(deadline, MonotonicClock.now + (isBounded ? Limits.drainFlushTimeout : policy.timeout))
    var attachDeadline: Instant?
    var nextSurvey = Instant.zero
    while true {
      let now = MonotonicClock.now
      let awaited = shards.detachedShards.filter { now < deadline || !isBounded && !$0.isRepeatable }
      let hasOnlyCopy = !isBounded && awaited.contains { !$0.isRepeatable }
      if hasOnlyCopy, now >= nextSurvey {
        nextSurvey = now + Limits.drainSurveyInterval
        if !hasCoordinator(), exchange(&attachDeadline, with: now + policy.timeout) == nil { logMissingCoordinator() }
      }
      let awaitsCoordinator = awaited.contains(where: \.isInGracePeriod) || hasOnlyCopy && now < attachDeadline ?? now
      guard awaitsCoordinator || now < flushDeadline && hasUnsentResponses() else { return }
      try await pool.loop.sleep(for: Limits.drainPoll)
    }
  }

  private func logMissingCoordinator() {
    pool.log.warning(
      "drain_awaits_coordinator",
      [
        "effect": "the node keeps the results of non-repeatable tasks for up to an hour",
        "way_out": "start the coordinator. A second signal ends the wait, and leaves those tasks unknown",
      ])
  }

  private func awaitIdle(until end: Instant, evictionAt deadline: Instant, _ policy: Policy) async throws {
    var nextSurvey = MonotonicClock.now
    while !pool.isIdle, MonotonicClock.now < end {
      if MonotonicClock.now >= nextSurvey {
        await survey(evictionAt: deadline, policy)
        nextSurvey = MonotonicClock.now + Limits.drainSurveyInterval
      }
      try await pool.loop.sleep(for: Limits.drainPoll)
    }
  }

  private func survey(evictionAt deadline: Instant, _ policy: Policy) async {
    let work = await UnfinishedWork(in: pool)
    wait = DrainWait(tasks: work.tasks, by: policy.eviction == .all ? deadline : max(deadline, work.lastTimeout))
    guard let wait, throttle.admits(wait, at: MonotonicClock.now) else { return }
    pool.log.info("drain_waiting", ["tasks": "\(wait.tasks)", "at_most_until": wait.until.rfc3339])
    onWait(wait)
  }
}

extension NodeDrain.Policy {
  /// The policy of `--drain-timeout`, which bounds all tasks only if it is given.
  init(drainTimeout: Duration?) {
    self.init(
      timeout: drainTimeout ?? ClusterOptions.defaultDrainTimeout, eviction: drainTimeout == nil ? .restartable : .all)
  }
}

extension DrainWait {
  /// Nil if there are no tasks.
  fileprivate init?(tasks: Int, by end: Instant) {
    guard tasks > 0 else { return nil }
    let seconds = (Double(WallClock.now.milliseconds) + (end - MonotonicClock.now).inMilliseconds) / 1_000
    self.init(tasks: tasks, until: Timestamp(milliseconds: Int64(seconds.rounded(.up)) * 1_000))
  }
}
