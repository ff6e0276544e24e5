internal import Clockwork
internal import Flow
internal import JSON
internal import Loop
internal import Messages

/// Runs one attempt of a flow (a task that sends a scripted series of HTTP requests, called steps) by performing the
/// effects of the pure `FlowMachine`.
///
/// A round is one iteration of a concurrent `for_each` loop, and has its own machine and `FlowRun`.
///
/// A task's `start_at` or a flow's `wait_until` step can set a start time, before which the next request must not be
/// sent. The flow continues shortly before that time, so that the request can connect in advance.
struct FlowRun {
  private static let backoff = Backoff(initialPause: Limits.initialBackoff, maxPause: Limits.maxBackoff)

  private let context: TaskContext
  private var machine: FlowMachine
  private let session: FlowSession
  /// Whether a request has succeeded. If so, a failed step is retried within this attempt, because a new attempt would
  /// repeat the successful requests.
  private var hasProgress = false
  /// The failure of the last request, including details that the machine's `FlowFailure` omits.
  private var lastFailure: TaskFailure?
  /// A hash that identifies the file that the last request saves. Retries and repeated polls reuse the hash, so that
  /// they may replace that file.
  private var fileIdentity: String?

  init(_ plan: FlowPlan, _ session: FlowSession, _ context: TaskContext) {
    self.init(FlowMachine(plan, seed: context.runner.generator.next()), session, context)
  }

  private init(_ machine: FlowMachine, _ session: FlowSession, _ context: TaskContext) {
    self.machine = machine
    self.session = session
    self.context = context
  }

  /// The state of the whole attempt, which all rounds share. Its `begin()` starts the attempt's timeout.
  private var shared: TaskRun.Shared { context.run.shared }

  /// Runs the flow, and returns its result.
  mutating func value() async throws -> JSONValue {
    switch try await runToCompletion() {
    case .success(let value):
      try session.checkOutcome(mayHaveActed: machine.mayHaveTakenEffect, context)
      try await context.waitForStartTime()
      return value
    case .failure(let failure): throw TaskFailure(failure).withDetails(of: lastFailure)
    }
  }

  /// Runs the machine until the flow succeeds or fails.
  ///
  /// - Throws: only when the task is cancelled.
  private mutating func runToCompletion() async throws -> Result<JSONValue, FlowFailure> {
    var input = FlowMachine.Input.start
    while true {
      try await context.yieldIfTurnIsSpent()
      switch step(input) {
      case .request(let request): input = try await perform(request)
      case .sleep(let deadline):
        shared.begin()
        input = try await sleep(until: deadline)
      case .waitUntil(let time): input = try await wait(until: time)
      case .add(let child): input = add(child)
      case .rounds(let rounds): input = .joined(try await run(rounds))
      case .done(let value): return .success(value)
      case .failed(let failure): return .failure(failure)
      }
    }
  }

  /// Adds a task to the batch, and returns the machine's next input: `woke` (continue) or `failed`. A flow's `again`
  /// step adds a modified copy of the flow's own task, so the step's JSON is a patch to that task.
  private func add(_ child: FlowChild) -> FlowMachine.Input {
    let task = session.task(of: child, context)
    let source: ChildTask.Source = child.isAgain ? .parentPatch(task) : .task(task)
    do throws(TaskFailure) {
      try context.additions().add(ChildTask(source, once: child.deduplicationKey.map { OnceKey($0.utf8) }))
      return .woke
    } catch { return .failed(FlowFailure(error)) }
  }

  /// Passes one input to the machine. If the start time is still in the future, the machine sees that time as the
  /// current time.
  private mutating func step(_ input: FlowMachine.Input) -> FlowMachine.Effect {
    let now = MonotonicClock.now
    let timeUntilStart = max(.zero, (shared.startTime ?? now) - now)
    let date = Timestamp(milliseconds: WallClock.now.milliseconds + Int64(timeUntilStart.inMilliseconds))
    return context.runner.computeBudget.compute { machine.handle(input, at: now + timeUntilStart, date: date) }
  }

  // MARK: Requests

  /// Sends a request. Once an earlier request has succeeded, a failed step is retried here, and each retry uses up one
  /// of the task's attempts. Restarting the whole flow would repeat its login, and may not be allowed.
  private mutating func perform(_ request: FlowRequest) async throws -> FlowMachine.Input {
    if !request.isRepetition { fileIdentity = nil }
    while true {
      do {
        let response = try await session.send(request, file: &fileIdentity, context)
        hasProgress = true
        lastFailure = nil
        return .responded(response)
      } catch let failure as TaskFailure {
        lastFailure = failure
        guard let delay = retryDelay(after: failure, of: request) else {
          return .failed(FlowFailure(failure, of: request))
        }
        shared.remarks.stepRetries += 1
        // A failed request may have had its side effect, even if its retry succeeds.
        if failure.mayHaveTakenEffect, request.hasEffect { shared.noteEffect() }
        try await context.sleep(delay)
      }
    }
  }

  /// Returns the delay before a failed request is retried within this attempt, or nil if the request must not be
  /// retried.
  private func retryDelay(after failure: TaskFailure, of request: FlowRequest) -> Duration? {
    let isRepeatable = request.declaredRepeatable ?? shared.declaredRepeatable ?? !request.isWrite
    // Retry here only if a new attempt would repeat successful requests, and the request is not part of a polling step.
    // The failure must be retryable, and sending the request again must not duplicate a side effect. The task must also
    // have attempts left, and must not be cancelled.
    guard hasProgress, !request.isPoll, failure.isRetryable, isRepeatable || !failure.mayHaveTakenEffect,
      shared.remarks.stepRetries < shared.attemptsLeft, context.cancellation == nil
    else { return nil }
    let jitter = Self.backoff.pause(afterFailures: shared.remarks.stepRetries + 1, using: &context.runner.generator)
    let delay = (failure.retryAfter ?? .zero) + jitter
    return delay < context.timeLeft ? delay : nil
  }

  // MARK: Concurrent rounds

  /// The state shared by the Swift tasks that run the rounds of one `for_each`. Guarded by: the attempt's loop.
  private final class RoundRunners: @unchecked Sendable {
    var rounds: FlowRounds
    let session: FlowSession
    var tasks: [TaskHandle<Void>] = []
    var lastFailure: TaskFailure?

    init(_ rounds: FlowRounds, _ session: FlowSession) {
      self.rounds = rounds
      self.session = session
    }
  }

  /// Runs the rounds of one `for_each` on `rounds.concurrency` Swift tasks, and returns `rounds` with their outcomes.
  private mutating func run(_ rounds: FlowRounds) async throws -> FlowRounds {
    // Normally, a request itself waits for the start time and starts the attempt's timeout. That works for only one
    // request at a time, so do both here, before the rounds send several requests at once.
    try await context.waitForStartTime()
    shared.begin()
    let runners = RoundRunners(rounds, session)
    runners.tasks = (0..<rounds.concurrency).map { _ in context.spawn { await Self.runRounds(runners, $0) } }
    defer { runners.tasks = [] }
    // Wait for every task even after a timeout, so that the failure names the step that was running.
    for task in runners.tasks { try await task.task.waitPropagatingCancellation() }
    hasProgress = true
    lastFailure = runners.lastFailure
    return runners.rounds
  }

  /// Runs rounds one after another until none is left. After a round has failed, cancels the other Swift tasks that run
  /// rounds.
  private static func runRounds(_ runners: RoundRunners, _ context: TaskContext) async {
    while var round = runners.rounds.next() {
      var run = FlowRun(round.machine, runners.session, context)
      run.hasProgress = true
      let failure = await run.failureOfRound()
      round.machine = run.machine
      if runners.rounds.failure == nil { runners.lastFailure = run.lastFailure }
      runners.rounds.finish(round, failure: failure)
    }
    if runners.rounds.failure != nil { for task in runners.tasks { task.cancel() } }
  }

  /// Runs one round and returns its failure, if any. After cancellation, the machine gets a final input, because only
  /// the machine knows whether its request may have had an effect.
  private mutating func failureOfRound() async -> FlowFailure? {
    do {
      if case .failure(let failure) = try await runToCompletion() { return failure }
    } catch {
      if case .failed(let failure) = step(.timedOut("the attempt's timeout_s expired")) { return failure }
    }
    return nil
  }

  // MARK: Waits

  /// Performs a `wait_until` step. Returns shortly before `time`, so that the next request can connect in advance. The
  /// wait does not count toward the attempt's timeout.
  private func wait(until time: Timestamp) async throws -> FlowMachine.Input {
    try await context.waitForStartTime()
    shared.begin()
    try await context.sleepUntilShortlyBefore(time)
    return .woke
  }

  /// Sleeps until `deadline`. If the attempt times out meanwhile, returns the timeout as the machine's next input
  /// instead of throwing, so that the failure names the sleeping step, which has no side effects.
  private func sleep(until deadline: Instant) async throws -> FlowMachine.Input {
    do {
      try await context.waitForStartTime()
      try await context.sleep(max(.zero, deadline - MonotonicClock.now))
      return .woke
    } catch {
      guard context.cancellation == .timeout else { throw error }
      return .timedOut("the attempt's timeout_s expired")
    }
  }
}

extension TaskFailure {
  /// Copies the details that `FlowFailure` omits from the last request's failure, if that failure has the same code and
  /// response.
  fileprivate func withDetails(of requestFailure: TaskFailure?) -> TaskFailure {
    guard let requestFailure, requestFailure.code == code, requestFailure.answer == self.answer else { return self }
    var failure = self
    failure.responseText = requestFailure.responseText
    failure.isAccessDenied = requestFailure.isAccessDenied
    failure.pausesBatch = requestFailure.pausesBatch
    failure.failedStore = requestFailure.failedStore
    return failure
  }
}
