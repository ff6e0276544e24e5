internal import Clockwork
internal import Fetch
internal import JSON
package import Loop
internal import Messages
internal import Net

/// What runs tasks on one loop: each is born there and stays there, and its end is reported to the pool's loop together
/// with the other ends of the same turn.
///
/// Guarded by: the loop's thread; each entry asserts it, or goes there.
package final class LoopRunner: @unchecked Sendable {
  package let loop: EventLoop
  let types: TaskTypes
  let log: Log
  private let http: HTTPClientConfiguration
  let workers: WorkerPools
  let stores: Stores
  let tokens: TokenCache
  let breakers: CircuitBreakers
  private let attemptLog: AttemptLog?
  /// How long a cancelled task may clean up before its result is given.
  private let patience: Duration

  private(set) lazy var computing = ComputingTurns(loop)
  private(set) lazy var compiler = LoopCompiler(loop)
  /// Reads long answers while the loop goes on. Nil where the process gets no further thread: then the loop does it.
  private(set) lazy var reader = try? BackgroundThread("answers")
  /// For the large pages that are being searched for links.
  private(set) lazy var linkSlots = FairSemaphore(Limits.pagesSearchedAtOnce)
  /// What has yet to be handed to the loop's executor, and what was and has not begun.
  @exclusivity(unchecked) private var waiting = StartLines<AttemptRun>()
  private var starting = 0
  @exclusivity(unchecked) private var reports: [AttemptReport] = []
  /// Attempts that may wait for their places, in the order in which they began to.
  @exclusivity(unchecked) private var holds = FIFO<(Attempt, @Sendable ([AttemptReport]) -> Void)>()
  private var holdTimer: LoopTimer?
  private var openClient: HTTPClient?
  /// For what its tasks leave to chance.
  var generator = SplitMix64(seed: UInt64.random(in: .min ... .max))

  init(
    loop: EventLoop, types: TaskTypes, log: Log, http: HTTPClientConfiguration = HTTPClientConfiguration(),
    workers: WorkerPools = .none, stores: Stores = Stores(), tokens: TokenCache = TokenCache(),
    breakers: CircuitBreakers = CircuitBreakers(), attemptLog: AttemptLog? = nil, patience: Duration = Limits.cleanUp
  ) {
    self.http = http
    self.loop = loop
    self.types = types
    self.log = log
    self.breakers = breakers
    (self.workers, self.stores, self.tokens) = (workers, stores, tokens)
    (self.attemptLog, self.patience) = (attemptLog, patience)
  }

  /// Whether the node's `ResultWindow` is full.
  var isCongested: Bool { http.isCongested?() == true }

  /// One client a loop: its connections are shared by all of the loop's tasks.
  var client: HTTPClient {
    loop.assertCurrent()
    if let openClient { return openClient }
    let client = HTTPClient(loop: loop, configuration: http)
    openClient = client
    return client
  }

  /// What its tasks have to do with other hosts.
  var clientFigures: HTTPClientStatistics { openClient?.statistics ?? HTTPClientStatistics() }

  /// Any thread.
  func close() {
    loop.execute { [self] in
      openClient?.close()
      openClient = nil
    }
  }

  // MARK: Starting

  /// Runs attempts, those of a line in their order; `delivery` takes their reports, on this loop.
  func start(_ attempts: [Attempt], reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void) {
    loop.assertCurrent()
    for attempt in attempts where isAdmitted(attempt, reportTo: delivery) {
      waiting.append(AttemptRun(attempt, self, delivery), to: attempt.startLine)
    }
    startNext()
  }

  /// An attempt with a limit waits at the gate before it costs a Swift task.
  private func isAdmitted(_ attempt: Attempt, reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void) -> Bool
  {
    guard let pass = attempt.pass, pass.isLimited else { return true }
    if pass.admit(orResume: { [self] in launch(AttemptRun(attempt, self, delivery)) }) { return true }
    attempt.heldSince = loop.now
    notePickedUp(attempt, reportTo: delivery)
    return false
  }

  private func notePickedUp(_ attempt: Attempt, reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void) {
    guard attempt.pass != nil, !attempt.isPickedUp else { return }
    attempt.isPickedUp = true
    if attempt.startLine.notePickedUp() { report(.progressed(attempt), to: delivery) }
  }

  /// Keeps a few in the executor's hands, which begins them in their order.
  private func startNext() {
    while starting < Limits.startsAhead, let run = waiting.popFirst() { launch(run) }
  }

  private func launch(_ run: AttemptRun) {
    guard case .waiting = run.attempt.phase else { return }
    run.attempt.phase = .starting(run)
    starting += 1
    loop.swiftTaskPool.start(run)
  }

  /// An attempt that runs. Guarded by: as every run.
  private final class AttemptRun: TaskRun, @unchecked Sendable {
    let attempt: Attempt
    private let delivery: @Sendable ([AttemptReport]) -> Void

    init(_ attempt: Attempt, _ runner: LoopRunner, _ delivery: @escaping @Sendable ([AttemptReport]) -> Void) {
      (self.attempt, self.delivery) = (attempt, delivery)
      super.init(
        Shared(
          runner: runner, attempt: attempt.number, saysRepeatable: attempt.saysRepeatable,
          pass: attempt.pass, trace: attempt.startLine.trace))
      (shared.attemptsLeft, shared.batch) = (attempt.attemptsLeft, attempt.startLine.batch)
      shared.origin = attempt.index.map { (attempt.startLine, $0) }
    }

    override var deadline: Instant { attempt.deadline + shared.heldTime(at: runner.loop.now) }

    override var timeout: Duration? { attempt.timeout }

    override var meta: JSONValue? { attempt.record.meta }

    override func run(_ isolation: isolated LoopIsolation) async {
      guard runner.begins(attempt, reportTo: delivery) else { return }
      let result: Result<JSONValue, any Error>
      do { result = .success(try await attempt.prepared.run(TaskContext(self))) } catch { result = .failure(error) }
      await leave()
      let isLong = if case .success(let value) = result { value.bytes.count > Limits.answerReadAtOnce } else { false }
      // Its work is done: what the node takes to look through the value is no time of the task's.
      if isLong { shared.noteHeld(true) }
      var outcome =
        isLong && !attempt.prepared.boundsDepth
        ? await runner.outcomeBeside(result) : LoopRunner.outcome(of: result, cancellation, attempt)
      if !shared.masks.isEmpty { outcome = await runner.masked(outcome, of: shared, isLong: isLong) }
      if shared.additions != nil { outcome = await shared.attachAdditions(to: outcome) }
      (attempt.share, attempt.remarks) = (shared.share, shared.remarks)
      runner.ended(attempt, shared.hasActed ? outcome.withEffect : outcome, reportTo: delivery)
    }
  }

  /// Whether the attempt's body may run. Its time begins with that, so that a loop with much to start takes nothing
  /// from it, or with what it still waits for.
  private func begins(_ attempt: Attempt, reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void) -> Bool {
    starting -= 1
    if starting < Limits.startsAhead / 2 { startNext() }
    guard case .starting(let run) = attempt.phase else { return false }
    defer { notePickedUp(attempt, reportTo: delivery) }
    guard attempt.prepared.waitsForPlace else {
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
    // A worker's call may start on another loop, before this one hears of it.
    if let attemptLog, FetchKind(type: attempt.typeName) == nil { attemptLog.recordStart(of: attempt) }
    (attempt.phase, attempt.heldSince) = (.held(run), attempt.heldSince ?? MonotonicClock.now)
    attempt.pass?.noteHold(.capacity)
    if !attempt.isToldToWait {
      // Attempts that have begun would otherwise stay in memory until the timer, long after they have left the caches.
      while holds.first?.0.isHeld == false { _ = holds.popFirst() }
      holds.append((attempt, delivery))
      lookAtHolds(after: Limits.heldToldAfter)
    }
    run.shared.whenBegun = { [self] in
      if let attemptLog, FetchKind(type: attempt.typeName) != nil { attemptLog.recordStart(of: attempt) }
      switch attempt.phase {
      case .held(let run): begin(attempt, run, reportTo: delivery)
      // Its clean-up has got what it had waited for in vain.
      case .cleaningUp(let run, let timer, nil):
        attempt.phase = .cleaningUp(run, timer, startedAt: MonotonicClock.now)
      default: break
      }
    }
    return true
  }

  private func begin(
    _ attempt: Attempt, _ run: TaskRun, reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void
  ) {
    let now = MonotonicClock.now
    attempt.deadline = now + attempt.timeout
    end(attempt, run, startedAt: now, at: attempt.deadline, reportTo: delivery)
    attempt.pass?.noteBegun()
    if attempt.startLine.noteStart() { report(.progressed(attempt), to: delivery) }
    guard attempt.isToldToWait else { return }
    attempt.isToldToWait = false
    report(.waitsForPlace(attempt, false), to: delivery)
  }

  /// Stops it at its deadline, and later by as much as its answers have waited for room here.
  private func end(
    _ attempt: Attempt, _ run: TaskRun, startedAt: Instant, at due: Instant,
    reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void
  ) {
    let timer = loop.schedule(at: due) { [self] in
      let now = MonotonicClock.now
      let due = attempt.deadline + run.shared.heldTime(at: now)
      guard due > now else { return stop(attempt, .timeout, reportTo: delivery) }
      end(attempt, run, startedAt: startedAt, at: max(due, now + Limits.heldToldAfter), reportTo: delivery)
    }
    attempt.phase = .running(run, timer, startedAt: startedAt)
  }

  /// Tells of attempts that have waited for a while: most have their places at once.
  private func lookAtHolds(after pause: Duration) {
    guard holdTimer?.isPending != true else { return }
    holdTimer = loop.schedule(after: pause) { [self] in
      let now = MonotonicClock.now
      while let (attempt, delivery) = holds.first, now - (attempt.heldSince ?? now) >= Limits.heldToldAfter {
        _ = holds.popFirst()
        guard attempt.isHeld else { continue }
        attempt.isToldToWait = true
        report(.waitsForPlace(attempt, true), to: delivery)
      }
      if !holds.isEmpty { lookAtHolds(after: Limits.heldToldAfter / 2) }
    }
  }

  // MARK: Ending

  /// Cancels an attempt. Its result comes when its clean-up is done, and after `patience` at the latest; at once when
  /// its body has not begun.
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
      report(.ended(attempt, .cancelled, span: nil, releasesPlace: true), to: delivery)
    case .held(let run): cancel(run, of: attempt, startedAt: nil, reason, reportTo: delivery)
    case .running(let run, let timer, let startedAt):
      timer.cancel()
      cancel(run, of: attempt, startedAt: startedAt, reason, reportTo: delivery)
    case .skipped, .cleaningUp, .abandoned, .over: break
    }
  }

  private func cancel(
    _ run: TaskRun, of attempt: Attempt, startedAt: Instant?, _ reason: TaskRun.Cancellation,
    reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void
  ) {
    let patienceEnds = loop.schedule(after: patience) { [self] in
      let span = attempt.spanUntilNow
      attempt.phase = .abandoned
      attempt.pass?.leave()
      log.warning("task_ignores_cancellation", ["task": attempt.typeName])
      let outcome = Self.outcome(of: .failure(CancellationError()), reason, attempt)
      report(.ended(attempt, outcome, span: span, releasesPlace: false), to: delivery)
    }
    attempt.phase = .cleaningUp(run, patienceEnds, startedAt: startedAt)
    attempt.pass?.hasTimedOut = reason == .timeout
    run.cancel(reason)
  }

  /// Takes an attempt back that has not begun; any other goes on.
  func handBack(_ attempt: Attempt, reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void) {
    switch attempt.phase {
    case .held(let run) where run.shared.startClaim?.withdraw() == false: break
    case .waiting, .starting, .held: stop(attempt, .requested, reportTo: delivery)
    case .running, .skipped, .cleaningUp, .abandoned, .over: break
    }
  }

  private func ended(
    _ attempt: Attempt, _ outcome: TaskOutcome, reportTo delivery: @escaping @Sendable ([AttemptReport]) -> Void
  ) {
    if let attemptLog, case .running = attempt.phase, let span = attempt.spanUntilNow {
      attemptLog.recordEnd(of: attempt, outcome, span)
    }
    attempt.pass?.leave()
    let outcome = attempt.pass?.isExcused == true ? outcome.excused : outcome
    let span = attempt.spanUntilNow
    switch attempt.phase {
    case .running(_, let timer, _), .cleaningUp(_, let timer, _):
      timer.cancel()
      report(.ended(attempt, outcome, span: span, releasesPlace: true), to: delivery)
    case .held(let run):
      run.shared.whenBegun = nil
      report(.ended(attempt, outcome, span: span, releasesPlace: true), to: delivery)
    case .abandoned:
      report(.placeReleased(attempt), to: delivery)
    case .waiting, .starting, .skipped, .over:
      preconditionFailure("an attempt of '\(attempt.typeName)' ended in the phase \(attempt.phase)")
    }
    attempt.phase = .over
  }

  /// The first report of a turn schedules the delivery of all that the turn brings.
  private func report(_ report: AttemptReport, to delivery: @escaping @Sendable ([AttemptReport]) -> Void) {
    reports.append(report)
    guard reports.count == 1 else { return }
    loop.execute { [self] in
      let batch = exchange(&reports, with: [])
      reports.reserveCapacity(min(batch.count, 1024))
      delivery(batch)
    }
  }

  private static func outcome(
    of result: Result<JSONValue, any Error>, _ cancellation: TaskRun.Cancellation?, _ attempt: Attempt
  ) -> TaskOutcome {
    switch (result, cancellation) {
    case (.success(let value), _): outcome(of: value, isShallow: attempt.prepared.boundsDepth)
    // The task may know better than we what took so long.
    case (.failure(let failure as TaskFailure), .timeout) where failure.code == .timeout: .error(failure.bounded)
    case (.failure, .timeout): .error(attempt.timedOut)
    case (.failure, .requested): .cancelled
    case (.failure(let error), nil): .error(TaskFailure(from: error).bounded)
    }
  }

  /// That of a long value, which is looked through beside the loop. (Apart, for its frame.)
  @inline(never)
  private func outcomeBeside(_ result: Result<JSONValue, any Error>) async -> TaskOutcome {
    guard case .success(let value) = result else { preconditionFailure("only a value is long") }
    guard let reader else { return Self.outcome(of: value) }
    return await reader.run(on: loop) { Self.outcome(of: value) }
  }

  @inline(never)
  private func masked(_ outcome: TaskOutcome, of attempt: TaskRun.Shared, isLong: Bool) async -> TaskOutcome {
    let work: @Sendable () -> (TaskOutcome, Bool) = { [masks = attempt.masks, ignoresURL = attempt.hasSecretInURL] in
      let masked = masks.reduce(outcome) { $0.masked(by: $1) }
      return (masked, outcome.hasOtherData(than: masked, ignoresURL: ignoresURL))
    }
    let (masked, isAltered) = if isLong, let reader { await reader.run(on: loop, work) } else { work() }
    if isAltered {
      attempt.warn(.masked, "data that equals a secret was masked with …; a short secret can match unrelated values")
    }
    return masked
  }

  /// A value that could not be read again where it goes fails its own task, not the line it would stand in.
  private static func outcome(of value: JSONValue, isShallow: Bool = false) -> TaskOutcome {
    if value.bytes.count > Limits.valueBytes { return .error(.tooLarge(valueBytes: value.bytes.count)) }
    if !isShallow, value.isNested(deeperThan: Limits.valueDepth) { return .error(.tooDeep("the task's value")) }
    return .ok(value)
  }
}
