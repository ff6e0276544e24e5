internal import Clockwork
internal import Flow
internal import HTTP
internal import JSON
internal import Loop
internal import Messages

/// One attempt of a flow, or one of its concurrent rounds: the shell of `FlowMachine`.
struct FlowRun {
  private static let backoff = Backoff(first: Limits.firstBackoff, longest: Limits.longestBackoff)

  private let context: TaskContext
  private var machine: FlowMachine
  private let session: FlowSession
  /// Whether a new attempt would have to repeat requests that succeeded.
  private var hasProgress = false
  /// That of the last request, with the details that the machine does not carry.
  private var lastFailure: TaskFailure?
  /// Identifies the file of the last request.
  private var file: String?

  init(_ plan: FlowPlan, _ session: FlowSession, _ context: TaskContext) {
    self.init(FlowMachine(plan, seed: context.runner.generator.next()), session, context)
  }

  private init(_ machine: FlowMachine, _ session: FlowSession, _ context: TaskContext) {
    (self.machine, self.session, self.context) = (machine, session, context)
  }

  private var shared: TaskRun.Shared { context.run.shared }

  mutating func value() async throws -> JSONValue {
    switch try await end() {
    case .success(let value):
      try session.checkOutcome(mayHaveActed: machine.mayHaveActed, context)
      try await context.waitForStartTime()
      return value
    case .failure(let failure): throw TaskFailure(failure).withDetails(of: lastFailure)
    }
  }

  /// - Throws: only when the task is cancelled.
  private mutating func end() async throws -> Result<JSONValue, FlowFailure> {
    var input = FlowMachine.Input.start
    while true {
      try await context.yieldIfTurnIsSpent()
      switch step(input) {
      case .request(let request): input = try await perform(request)
      case .sleep(let end):
        shared.begin()
        input = try await sleep(until: end)
      case .waitUntil(let time): input = try await wait(until: time)
      case .add(let child): input = add(child)
      case .rounds(let rounds): input = .joined(try await run(rounds))
      case .done(let value): return .success(value)
      case .failed(let failure): return .failure(failure)
      }
    }
  }

  private func add(_ child: FlowChild) -> FlowMachine.Input {
    let task = session.task(of: child, context)
    let source: ChildTask.Source = child.isAgain ? .parentPatch(task) : .task(task)
    do throws(TaskFailure) {
      try context.additions().add(ChildTask(source, once: child.once.map { OnceKey($0.utf8) }))
      return .woke
    } catch { return .failed(FlowFailure(error)) }
  }

  /// Ahead of a start time, the machine runs as if that time had come.
  private mutating func step(_ input: FlowMachine.Input) -> FlowMachine.Effect {
    let now = MonotonicClock.now
    let lead = max(.zero, (shared.startTime ?? now) - now)
    let date = Timestamp(milliseconds: WallClock.now.milliseconds + Int64(lead.inMilliseconds))
    return context.runner.computing.compute { machine.handle(input, at: now + lead, date: date) }
  }

  // MARK: Requests

  /// Retries the step itself, within the task's attempts: a new attempt would log in again, or be impossible.
  private mutating func perform(_ request: FlowRequest) async throws -> FlowMachine.Input {
    if !request.isRepetition { file = nil }
    while true {
      do {
        let response = try await session.send(request, file: &file, context)
        (hasProgress, lastFailure) = (true, nil)
        return .answered(response)
      } catch let failure as TaskFailure {
        lastFailure = failure
        guard let delay = retryDelay(after: failure, of: request) else {
          return .failed(FlowFailure(failure, of: request))
        }
        shared.remarks.stepRetries += 1
        shared.hasActed = shared.hasActed || failure.mayHaveTakenEffect && !HTTPMethod.isSafe(request.verb.uppercased())
        try await context.sleep(delay)
      }
    }
  }

  private func retryDelay(after failure: TaskFailure, of request: FlowRequest) -> Duration? {
    let isRepeatable = shared.saysRepeatable ?? HTTPMethod.isIdempotent(request.verb.uppercased())
    guard hasProgress, !request.isPoll, failure.isRetryable, isRepeatable || !failure.mayHaveTakenEffect,
      shared.remarks.stepRetries < shared.attemptsLeft, context.cancellation == nil
    else { return nil }
    let jitter = Self.backoff.pause(afterFailures: shared.remarks.stepRetries + 1, using: &context.runner.generator)
    let delay = (failure.retryAfter ?? .zero) + jitter
    return delay < context.timeLeft ? delay : nil
  }

  // MARK: Concurrent rounds

  /// What the tasks that run a loop's rounds share. Guarded by: the attempt's loop.
  private final class RoundRunners: @unchecked Sendable {
    var rounds: FlowRounds
    let session: FlowSession
    var tasks: [TaskHandle<Void>] = []
    var lastFailure: TaskFailure?

    init(_ rounds: FlowRounds, _ session: FlowSession) { (self.rounds, self.session) = (rounds, session) }
  }

  private mutating func run(_ rounds: FlowRounds) async throws -> FlowRounds {
    // The start time and the attempt's start can each hold back only one request.
    try await context.waitForStartTime()
    shared.begin()
    let runners = RoundRunners(rounds, session)
    runners.tasks = (0..<rounds.concurrency).map { _ in context.spawn { await Self.runRounds(runners, $0) } }
    defer { runners.tasks = [] }
    // Also after a timeout, so that the failure names the step that was running.
    for task in runners.tasks { try await task.task.endAsPart() }
    (hasProgress, lastFailure) = (true, runners.lastFailure)
    return runners.rounds
  }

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

  /// A cancelled round's machine ends, too: it knows whether its request may have had an effect.
  private mutating func failureOfRound() async -> FlowFailure? {
    do {
      if case .failure(let failure) = try await end() { return failure }
    } catch {
      if case .failed(let failure) = step(.outOfTime("the attempt's timeout_s expired")) { return failure }
    }
    return nil
  }

  // MARK: Waits

  /// Wakes early, so that the next request has its connection in time. The wait does not count toward the timeout.
  private func wait(until time: Timestamp) async throws -> FlowMachine.Input {
    try await context.waitForStartTime()
    shared.begin()
    try await context.approach(time)
    return .woke
  }

  /// A timeout names the step that it ended, which, unlike a request, has done nothing.
  private func sleep(until end: Instant) async throws -> FlowMachine.Input {
    do {
      try await context.waitForStartTime()
      try await context.sleep(max(.zero, end - MonotonicClock.now))
      return .woke
    } catch {
      guard context.cancellation == .timeout else { throw error }
      return .outOfTime("the attempt's timeout_s expired")
    }
  }
}

extension TaskFailure {
  fileprivate func withDetails(of request: TaskFailure?) -> TaskFailure {
    guard let request, request.code == code, request.answer == answer else { return self }
    var failure = self
    (failure.responseText, failure.isAccessDenied) = (request.responseText, request.isAccessDenied)
    failure.pausesBatch = request.pausesBatch
    failure.failedStore = request.failedStore
    return failure
  }
}
