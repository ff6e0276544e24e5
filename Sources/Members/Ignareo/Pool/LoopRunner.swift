internal import Clockwork
internal import Fetch
internal import Gate
internal import JSON
package import Loop
internal import Messages
internal import Net
internal import Synchronization

/// Runs task attempts on one event loop. An attempt stays on that loop from start to end. The runner reports progress
/// to the node's `TaskPool`, and delivers all reports of one loop iteration together.
///
/// Before an attempt begins, it may wait for the gate, which enforces the node's rate and concurrency limits. The
/// attempt's `pass` is its ticket for the gate. The attempt is then launched, which means that it is submitted to the
/// loop's executor. Finally it may be held, which means that it waits for a connection or a worker process. The attempt
/// begins, and its timeout starts, only after these waits.
///
/// Guarded by: the loop's thread. Each entry point asserts that it runs there, or hops there.
package final class LoopRunner: @unchecked Sendable {
  package let loop: EventLoop
  /// Brings the library's calls from other threads to the loop.
  let bridge: LoopBridge
  /// Guards the `additions` and `masks` of all attempts on this loop. A lock for each would cost two allocations.
  /// The value is unused. It is not `Void`, whose accesses Thread Sanitizer takes for those of a neighboring field.
  let attemptLock = Lock(false)
  let types: TaskTypes
  let log: Log
  private let http: HTTPClientConfiguration
  /// The external processes that run the task types that are not built into the node.
  let workers: WorkerPools
  /// The directories and S3 buckets for downloads and uploads.
  let stores: Stores
  /// The node's OAuth 2 access tokens.
  let tokens: TokenCache
  /// The node's circuit breakers, which stop a crawl's link checks to external sites that keep failing.
  let breakers: CircuitBreakers
  let checkedSite: CheckedSite?
  /// Records the start and end of each attempt. Set only for a node that is embedded in another command.
  private let attemptLog: AttemptLog?
  /// How long a cancelled task may clean up before its result is reported anyway.
  private let cleanupTimeout: Duration

  /// Limits the CPU time that tasks use in one loop iteration.
  private(set) lazy var computeBudget = ComputeBudget(loop)
  /// Turns the arguments of the steps of flows (multi-request tasks) into HTTP requests.
  private(set) lazy var compiler = LoopCompiler(loop)
  /// The background thread that processes large responses and values, so that the loop is not blocked. Nil if the
  /// thread cannot be created, in which case the loop does that work.
  private(set) lazy var backgroundThread = try? BackgroundThread("answers")
  /// Limits how many large pages are searched for links concurrently.
  private(set) lazy var linkSlots = FairSemaphore(Limits.maxConcurrentPageSearches)
  /// Attempts that the gate has admitted, and that have not been launched yet.
  @exclusivity(unchecked) private var waiting = FairStartQueue<AttemptRun>()
  /// The number of attempts that have been launched, but that the executor has not run yet.
  private var startingCount = 0
  /// The reports of the current loop iteration, which have yet to be delivered to the pool.
  @exclusivity(unchecked) private var reports: [AttemptReport] = []
  /// Attempts that may still be held, oldest first, each with the callback for its reports. When `holdTimer` fires, the
  /// long waits among them are reported to the pool.
  @exclusivity(unchecked) private var heldAttempts = FIFO<(Attempt, @Sendable ([AttemptReport]) -> Void)>()
  private var holdTimer: LoopTimer?
  private var openClient: HTTPClient?
  /// Whether the runner's tasks have ended, so that only sessions that have outlived them can still use the client.
  private var isRetired = false
  /// The unfinished requests of library sessions.
  private var sessionRequestCount = 0
  /// A reading of the `BootClock`, in nanoseconds. Atomic, because workers are started on another loop.
  private let stalledFrom = Atomic(Int64.max)
  /// The source of randomness for this loop's tasks, for example for backoff jitter.
  var generator = SplitMix64(seed: UInt64.random(in: .min ... .max))

  init(
    loop: EventLoop, types: TaskTypes, log: Log, http: HTTPClientConfiguration = HTTPClientConfiguration(),
    workers: WorkerPools = .none, stores: Stores = Stores(), tokens: TokenCache = TokenCache(),
    breakers: CircuitBreakers = CircuitBreakers(), attemptLog: AttemptLog? = nil, checkedSite: CheckedSite? = nil,
    cleanupTimeout: Duration = Limits.cleanupTimeout
  ) {
    self.http = http
    self.loop = loop
    bridge = LoopBridge(to: loop)
    self.types = types
    self.log = log
    self.breakers = breakers
    self.workers = workers
    self.stores = stores
    self.tokens = tokens
    self.attemptLog = attemptLog
    self.checkedSite = checkedSite
    self.cleanupTimeout = cleanupTimeout
  }

  /// Whether coordinators have yet to acknowledge so many results that the node applies backpressure.
  var isCongested: Bool { http.isCongested?() == true }

  /// Whether the node has just woken from a stall. No shard's task may then start a request or a worker until the
  /// `StallGuard` has stopped the overdue ones. Can be read from any thread.
  var isStalled: Bool { BootClock.now.nanoseconds > stalledFrom.load(ordering: .acquiring) }

  func countAsStalled(from bootTime: Instant) { stalledFrom.store(bootTime.nanoseconds, ordering: .releasing) }

  /// The loop's HTTP client, created on first use. All tasks on the loop share its connections.
  var client: HTTPClient {
    loop.assertCurrent()
    if let openClient { return openClient }
    let client = HTTPClient(loop: loop, configuration: http)
    openClient = client
    closeClientIfUnused()
    return client
  }

  /// The statistics of the loop's HTTP client.
  var clientStatistics: HTTPClientStatistics { openClient?.statistics ?? HTTPClientStatistics() }

  /// Closes the HTTP client, and ends the calls from other threads. Call this from any thread, before the loop stops.
  func close() {
    bridge.close()
    loop.execute { [self] in
      isRetired = true
      openClient.take()?.close()
    }
  }

  /// Closes the HTTP client once it has no requests, on a loop that keeps running. A later request opens a new client,
  /// which is closed in the same way.
  func retire() {
    loop.assertCurrent()
    isRetired = true
    closeClientIfUnused()
  }

  func sessionRequestWillStart() { sessionRequestCount += 1 }

  func sessionRequestDidEnd() {
    sessionRequestCount -= 1
    closeClientIfUnused()
  }

  private func closeClientIfUnused() {
    guard isRetired else { return }
    loop.execute { [self] in if sessionRequestCount == 0 { openClient.take()?.close() } }
  }

  // MARK: Starting

  /// Starts the attempts. Attempts with the same `startGroup` (those of one shard) start in order. `delivery` is called
  /// on this loop with their reports.
  func start(_ attempts: [Attempt], reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void) {
    loop.assertCurrent()
    for attempt in attempts where isAdmitted(attempt, reportTo: delivery) {
      waiting.append(AttemptRun(attempt, self, delivery), to: attempt.startGroup)
    }
    startNext()
  }

  /// Returns whether the gate admits the attempt immediately. If not, the attempt is launched once the gate admits it,
  /// so a waiting attempt does not occupy a Swift task.
  private func isAdmitted(_ attempt: Attempt, reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void) -> Bool
  {
    guard let pass = attempt.pass, pass.isLimited else { return true }
    if pass.admit(orResume: { [self] in launch(AttemptRun(attempt, self, delivery)) }) { return true }
    attempt.heldSince = loop.now
    notePickedUp(attempt, reportTo: delivery)
    return false
  }

  /// Records that this loop has picked up a shard's attempt, by running it or queuing it at the gate. Notifies the pool
  /// once the loops have picked up all attempts that they received from that shard, so that the node can report to the
  /// coordinator which tasks still wait.
  private func notePickedUp(_ attempt: Attempt, reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void) {
    guard attempt.pass != nil, !attempt.isPickedUp else { return }
    attempt.isPickedUp = true
    if attempt.startGroup.notePickedUp() { report(.progressed(attempt), to: delivery) }
  }

  /// Keeps up to `Limits.maxPendingStarts` attempts submitted to the executor, which starts them in order.
  private func startNext() {
    while startingCount < Limits.maxPendingStarts, let run = waiting.popFirst() { launch(run) }
  }

  private func launch(_ run: AttemptRun) {
    guard case .waiting = run.attempt.phase else { return }
    run.attempt.phase = .starting(run)
    startingCount += 1
    loop.swiftTaskPool.start(run)
  }

  /// The execution of one attempt. Guarded by: the loop's thread.
  private final class AttemptRun: TaskRun, @unchecked Sendable {
    let attempt: Attempt
    private let delivery: @Sendable ([AttemptReport]) -> Void

    init(_ attempt: Attempt, _ runner: LoopRunner, _ delivery: @escaping @Sendable ([AttemptReport]) -> Void) {
      self.attempt = attempt
      self.delivery = delivery
      super.init(
        Shared(
          runner: runner, attempt: attempt.number, declaredRepeatable: attempt.declaredRepeatable,
          pass: attempt.pass, trace: attempt.startGroup.trace, batch: attempt.startGroup.batch))
      shared.attemptsLeft = attempt.attemptsLeft
      shared.origin = attempt.index.map { (attempt.startGroup, $0) }
    }

    override var timeout: Duration? { attempt.timeout }

    override var meta: JSONValue? { attempt.record.meta }

    override func run(_ isolation: isolated LoopIsolation) async {
      guard runner.prepareToRun(attempt, reportTo: delivery) else { return }
      let result: Result<JSONValue, any Error>
      do { result = .success(try await attempt.prepared.run(TaskContext(self))) } catch { result = .failure(error) }
      await finishBody()
      let additions = shared.closeAdditions()
      let isLarge = if case .success(let value) = result { value.bytes.count > Limits.maxBytesOnLoop } else { false }
      // The task's work is done, so the time that the node spends scanning the value does not count toward the timeout.
      if isLarge { shared.setTimeoutPaused(true) }
      // Check the nesting depth of a large value off the loop, unless the task type guarantees the limit
      // (`boundsDepth`).
      var outcome =
        isLarge && !attempt.prepared.boundsDepth
        ? await runner.outcomeOffLoop(result) : LoopRunner.outcome(of: result, cancellation, attempt)
      if !shared.masks.isEmpty { outcome = await runner.masked(outcome, of: shared, isLarge: isLarge) }
      if let additions { outcome = await shared.attach(additions, to: outcome) }
      attempt.bodyReservation = shared.bodyReservation
      attempt.remarks = shared.remarks
      runner.finish(attempt, shared.hasActed ? outcome.withEffect : outcome, reportTo: delivery)
    }
  }

  /// Returns whether the attempt's body may run. The timeout starts here rather than at submission, so that a backlog
  /// on the loop does not shorten it. For an attempt that needs a connection or a worker process, the timeout starts
  /// once the attempt has it.
  private func prepareToRun(_ attempt: Attempt, reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void)
    -> Bool
  {
    startingCount -= 1
    if startingCount < Limits.maxPendingStarts / 2 { startNext() }
    guard case .starting(let run) = attempt.phase else { return false }
    defer { notePickedUp(attempt, reportTo: delivery) }
    // `waitsForSlot` is true if the attempt needs a connection or a worker process. Any other attempt begins here.
    guard attempt.prepared.waitsForSlot else {
      // The gate can still defer the start. The attempt is then launched again later.
      if let pass = attempt.pass, pass.isLimited,
        !pass.start(orRetry: { [self] in launch(AttemptRun(attempt, self, delivery)) })
      {
        attempt.phase = .waiting
        return false
      }
      attemptLog?.recordStart(of: attempt)
      begin(attempt, run, reportTo: delivery)
      return true
    }
    // A task that is not `http` or `flow` runs in a worker process. Log its start early, because the loop that manages
    // the process may hand the task over before this loop is notified.
    if let attemptLog, FetchKind(type: attempt.typeName) == nil { attemptLog.recordStart(of: attempt) }
    if let attemptLog, attempt.isRestartableUntilWrite {
      run.shared.beforeFirstWrite = { [weak attempt] in if let attempt { attemptLog.recordStart(of: attempt) } }
    }
    attempt.phase = .held(run)
    attempt.heldSince = attempt.heldSince ?? MonotonicClock.now
    attempt.pass?.noteHold(.capacity)
    if !attempt.isReportedAsWaiting {
      // Drop attempts that have begun. They would otherwise stay in memory until the timer fires, long after they have
      // left the CPU caches.
      while heldAttempts.first?.0.isHeld == false { _ = heldAttempts.popFirst() }
      heldAttempts.append((attempt, delivery))
      scheduleHoldCheck(after: GateLimits.heldReportDelay)
    }
    run.shared.whenBegun = { [self] in
      // An HTTP task logs its start only here, when its request is about to be sent.
      if !attempt.isRestartableUntilWrite { attemptLog?.recordStart(of: attempt) }
      switch attempt.phase {
      case .held(let run): begin(attempt, run, reportTo: delivery)
      // The attempt was cancelled while it was held, and its cleanup code has since acquired the connection or process.
      case .cleaningUp(let run, let timer, nil):
        attempt.phase = .cleaningUp(run, timer, startedAt: MonotonicClock.now)
      default: break
      }
    }
    return true
  }

  /// Marks the attempt as begun: starts its timeout, and notifies the gate and, if needed, the pool.
  private func begin(
    _ attempt: Attempt, _ run: TaskRun, reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void
  ) {
    let now = MonotonicClock.now
    run.shared.clock.startTimeout(attempt.timeout, at: now)
    scheduleTimeout(attempt, run, startedAt: now, at: now + attempt.timeout, reportTo: delivery)
    attempt.pass?.noteBegun()
    if attempt.startGroup.noteStart() { report(.progressed(attempt), to: delivery) }
    guard attempt.isReportedAsWaiting else { return }
    attempt.isReportedAsWaiting = false
    report(.waitingChanged(attempt, false), to: delivery)
  }

  /// Schedules the attempt's timeout. The deadline is extended by any time that does not count toward the timeout, such
  /// as the time that responses waited for memory on this node.
  private func scheduleTimeout(
    _ attempt: Attempt, _ run: TaskRun, startedAt: Instant, at due: Instant,
    reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void
  ) {
    let timer = loop.schedule(at: due) { [self] in
      let now = MonotonicClock.now
      let due = run.shared.clock.time(of: run.shared.clock.timeout, at: now)
      guard due > now else { return stop(attempt, .timeout, reportTo: delivery) }
      scheduleTimeout(
        attempt, run, startedAt: startedAt, at: max(due, now + GateLimits.heldReportDelay), reportTo: delivery)
    }
    attempt.phase = .running(run, timer, startedAt: startedAt)
  }

  /// Schedules a check that reports the attempts that have been held for `GateLimits.heldReportDelay`. Shorter waits
  /// are not reported, because most attempts get a connection or process immediately.
  private func scheduleHoldCheck(after pause: Duration) {
    guard holdTimer?.isPending != true else { return }
    holdTimer = loop.schedule(after: pause) { [self] in
      let now = MonotonicClock.now
      while let (attempt, delivery) = heldAttempts.first, now - (attempt.heldSince ?? now) >= GateLimits.heldReportDelay
      {
        _ = heldAttempts.popFirst()
        guard attempt.isHeld else { continue }
        attempt.isReportedAsWaiting = true
        report(.waitingChanged(attempt, true), to: delivery)
      }
      if !heldAttempts.isEmpty { scheduleHoldCheck(after: GateLimits.heldReportDelay / 2) }
    }
  }

  // MARK: Ending

  /// Cancels an attempt. The result is reported when the attempt's cleanup has finished, or after `cleanupTimeout` at
  /// the latest. If the attempt's body has not started, the result is reported immediately.
  func stop(
    _ attempt: Attempt, _ reason: TaskRun.Cancellation,
    reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void
  ) {
    loop.assertCurrent()
    switch attempt.phase {
    case .waiting, .starting:
      attempt.phase = .skipped
      attempt.pass?.leave()
      notePickedUp(attempt, reportTo: delivery)
      report(.ended(attempt, .cancelled, span: nil, releasesSlot: true), to: delivery)
    case .held(let run): cancel(run, of: attempt, startedAt: nil, reason, reportTo: delivery)
    case .running(let run, let timer, let startedAt):
      timer.cancel()
      cancel(run, of: attempt, startedAt: startedAt, reason, reportTo: delivery)
    case .skipped, .cleaningUp, .abandoned, .finished: break
    }
  }

  /// Cancels an attempt whose body is executing. If the body has not returned after `cleanupTimeout`, the attempt is
  /// abandoned: its outcome is reported, but it keeps its slot in the pool's capacity until the body returns.
  private func cancel(
    _ run: TaskRun, of attempt: Attempt, startedAt: Instant?, _ reason: TaskRun.Cancellation,
    reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void
  ) {
    let cleanupTimer = loop.schedule(after: cleanupTimeout) { [self] in
      let span = attempt.spanUntilNow
      attempt.phase = .abandoned
      attempt.pass?.leave()
      log.warning("task_ignores_cancellation", ["task": attempt.typeName])
      let outcome = Self.outcome(of: .failure(CancellationError()), reason, attempt)
      report(.ended(attempt, outcome, span: span, releasesSlot: false), to: delivery)
    }
    attempt.phase = .cleaningUp(run, cleanupTimer, startedAt: startedAt)
    attempt.pass?.hasTimedOut = reason == .timeout
    run.cancel(reason)
  }

  /// Cancels an attempt if the eviction includes it.
  func evict(_ attempt: Attempt, _ eviction: Eviction, reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void)
  {
    switch attempt.phase {
    // Another loop has already handed the attempt to a worker process, so it is too late to withdraw it.
    case .held(let run) where run.shared.startClaim?.withdraw() == false, .running(let run, _, _):
      guard eviction.includes(attempt, run) else { return }
      run.shared.remarks.isHandedBack = attempt.isRestartableUntilWrite && !attempt.isNonRestartable(run)
    case .waiting, .starting, .held: break
    case .skipped, .cleaningUp, .abandoned, .finished: return
    }
    stop(attempt, .requested, reportTo: delivery)
  }

  /// Reports the outcome after the attempt's body has returned. For an abandoned attempt, whose outcome was already
  /// reported, only releases its slot.
  private func finish(
    _ attempt: Attempt, _ outcome: TaskOutcome, reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void
  ) {
    if let attemptLog, case .running = attempt.phase, let span = attempt.spanUntilNow {
      attemptLog.recordEnd(of: attempt, outcome, span)
    }
    attempt.pass?.leave()
    // A failure during an outage of the target host is excused, so it does not use up one of the task's attempts.
    let outcome = attempt.pass?.isExcused == true ? outcome.excused : outcome
    let span = attempt.spanUntilNow
    switch attempt.phase {
    case .running(_, let timer, _), .cleaningUp(_, let timer, _):
      timer.cancel()
      report(.ended(attempt, outcome, span: span, releasesSlot: true), to: delivery)
    case .held(let run):
      run.shared.whenBegun = nil
      report(.ended(attempt, outcome, span: span, releasesSlot: true), to: delivery)
    case .abandoned:
      report(.slotReleased(attempt), to: delivery)
    case .waiting, .starting, .skipped, .finished:
      preconditionFailure("an attempt of '\(attempt.typeName)' ended in the phase \(attempt.phase)")
    }
    attempt.phase = .finished
  }

  /// Buffers a report. The first report of a loop iteration schedules one delivery for all reports of that iteration.
  private func report(_ report: AttemptReport, to delivery: @escaping @Sendable ([AttemptReport]) -> Void) {
    reports.append(report)
    guard reports.count == 1 else { return }
    loop.execute { [self] in
      let pendingReports = exchange(&reports, with: [])
      reports.reserveCapacity(min(pendingReports.count, 1024))
      delivery(pendingReports)
    }
  }

  /// Converts the result of the attempt's body into an outcome. A body that fails after a cancellation is reported as
  /// timed out or cancelled, depending on the reason.
  private static func outcome(
    of result: Result<JSONValue, any Error>, _ cancellation: TaskRun.Cancellation?, _ attempt: Attempt
  ) -> TaskOutcome {
    switch (result, cancellation) {
    case (.success(let value), _): outcome(of: value, isShallow: attempt.prepared.boundsDepth)
    // Prefer the task's own timeout error, which may say more precisely what took so long.
    case (.failure(let failure as TaskFailure), .timeout) where failure.code == .timeout: .error(failure.truncated)
    case (.failure, .timeout): .error(attempt.timeoutFailure)
    case (.failure, .requested): .cancelled
    case (.failure(let error), nil): .error(TaskFailure(from: error).truncated)
    }
  }

  /// Validates a large value on the background thread and returns the outcome. Not inlined, to keep the caller's async
  /// frame small.
  @inline(never)
  private func outcomeOffLoop(_ result: Result<JSONValue, any Error>) async -> TaskOutcome {
    guard case .success(let value) = result else { preconditionFailure("only a value is long") }
    guard let backgroundThread else { return Self.outcome(of: value) }
    return await backgroundThread.run(on: loop) { Self.outcome(of: value) }
  }

  /// Redacts the attempt's secrets in the outcome, and warns if that changed the data.
  @inline(never)
  private func masked(_ outcome: TaskOutcome, of attempt: TaskRun.Shared, isLarge: Bool) async -> TaskOutcome {
    let work: @Sendable () -> (TaskOutcome, Bool) = { [masks = attempt.masks, ignoresURL = attempt.hasSecretInURL] in
      let masked = masks.reduce(outcome) { $0.masked(by: $1) }
      return (masked, outcome.hasDifferentData(than: masked, ignoresURL: ignoresURL))
    }
    let (masked, isAltered) =
      if isLarge, let backgroundThread { await backgroundThread.run(on: loop, work) } else { work() }
    if isAltered {
      attempt.warn(.masked, "data that equals a secret was masked with …; a short secret can match unrelated values")
    }
    return masked
  }

  /// Fails the task if its value is too large or too deeply nested. The receiver could not parse such a value, and
  /// would reject the whole line of the result stream that contains it.
  ///
  /// - Parameter isShallow: whether the task type guarantees the depth limit, so that the value need not be scanned.
  private static func outcome(of value: JSONValue, isShallow: Bool = false) -> TaskOutcome {
    if value.bytes.count > Limits.maxValueBytes { return .error(.tooLarge(valueBytes: value.bytes.count)) }
    if !isShallow, value.isNested(deeperThan: Limits.maxValueDepth) { return .error(.tooDeep("the task's value")) }
    return .ok(value)
  }
}
