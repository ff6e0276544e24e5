package import Clockwork
package import JSON

/// The state machine that runs a flow (a task that runs a scripted sequence of HTTP requests). It does no I/O and reads
/// no clock. Its shell performs each returned effect and passes the outcome back as the next input.
///
/// The first input is `start`. The effects `done` and `failed` end the flow. Every other effect expects one input:
/// - `request` expects `responded` or `failed`.
/// - `add` expects `woke` or `failed`.
/// - `sleep` and `waitUntil` expect `woke`.
/// - `rounds` expects `joined`.
///
/// `timedOut` may replace any of these inputs except `joined`.
package struct FlowMachine: Sendable {
  package enum Input: Sendable {
    case start
    case responded(FlowResponse)
    /// The request failed or got an unsuccessful response, or the task could not be added.
    case failed(FlowFailure)
    /// The wait has ended, or the task was added.
    case woke
    /// All concurrent rounds have ended.
    indirect case joined(FlowRounds)
    /// The flow has timed out. The string is the error message.
    case timedOut(String)
  }

  package enum Effect: Sendable {
    case request(FlowRequest)
    case sleep(until: Instant)
    /// Wait until a wall-clock time. The shell may send `woke` early, with this time as the date, provided that it
    /// delays the next effect until this time.
    case waitUntil(Timestamp)
    /// Add a task to the flow's batch.
    case add(FlowChild)
    /// Run the rounds (iterations) of a `for_each` concurrently.
    indirect case rounds(FlowRounds)
    case done(JSONValue)
    case failed(FlowFailure)
  }

  enum State: Sendable {
    /// The step at `stepIndex` has not started.
    case ready
    /// A request is in flight. The poll is set if the request belongs to a `poll` step.
    case requesting(RequestStep, Poll?)
    /// A `poll` step is waiting to repeat its request.
    case betweenPolls(Poll)
    /// In a `sleep_s`, `wait_until`, `add` or `again`.
    case waiting
    /// Other machines are running the rounds of a concurrent `for_each`. `end` is the index of the step after the loop.
    case joining(end: Int)
    case finished
  }

  /// The state of a machine that runs one round of another machine's concurrent `for_each`.
  struct Branch: Sendable {
    let step: RoundsStep
    /// The values that this round appends to the flow's shared lists. They are merged when all rounds have ended.
    var collected = CollectedLists()
  }

  let plan: FlowPlan
  var state = State.ready
  /// The index of the current step. After the last step, the machine evaluates the flow's `return` value.
  var stepIndex = 0
  var variables: Variables
  /// The stack of active sequential loops.
  var loops = Loops()
  /// Nil for the flow's main machine.
  var branch: Branch?
  /// Whether a request with a side effect may have reached its server, so that a retry could repeat the effect.
  package private(set) var mayHaveTakenEffect = false

  /// - Parameter seed: seeds the flow's random values, such as `{{$uuid}}`.
  package init(_ plan: FlowPlan, seed: UInt64 = 0) {
    self.plan = plan
    variables = plan.variables
    variables.generator = SplitMix64(seed: seed)
  }

  /// - Parameter date: the wall-clock time, for `{{$now}}` and `{{$uuid}}`.
  package mutating func handle(
    _ input: Input, at now: Instant, date: Timestamp = Timestamp(milliseconds: 0)
  ) -> Effect {
    // Each input renews the work budget, which limits how much the flow computes without yielding.
    variables.workLeft = FlowLimits.workBudget
    variables.date = date
    recordSideEffects(input)
    do throws(FlowFailure) {
      switch (state, input) {
      case (.finished, _): preconditionFailure("a flow that is over was given an input")
      case (.requesting(_, let poll?), .failed(let failure)): return try roundFailed(poll, failure, now)
      case (_, .failed(let failure)): throw failure
      case (.requesting(_, let poll?), .timedOut(let reason)), (.betweenPolls(let poll), .timedOut(let reason)):
        var failure = FlowFailure(.timeout, "\(reason)\(lastOutcome(of: poll))")
        failure.retryAfter = poll.remainingPause(at: now)
        throw failure
      case (_, .timedOut(let reason)): throw FlowFailure(.timeout, reason)
      case (.ready, .start), (.ready, .woke): return try advance(now)
      case (.waiting, .woke): return try advance(past: stepIndex, now)
      case (.joining(let end), .joined(let rounds)): return try join(rounds, end: end, now)
      case (.betweenPolls(let poll), .woke): return try startRound(of: poll, now)
      case (.requesting(let request, nil), .responded(let response)):
        try store(response, of: request)
        return try advance(past: stepIndex, now)
      case (.requesting(_, let poll?), .responded(let response)): return try roundEnded(poll, response, now)
      // The input is not printed, because a response may contain secrets.
      default: preconditionFailure("a flow was given an input that does not fit its step \(stepIndex)")
      }
    } catch { return fail(error) }
  }

  /// Updates `mayHaveTakenEffect`. A request that is known to have failed before it could take effect does not count.
  private mutating func recordSideEffects(_ input: Input) {
    if case .joined(let rounds) = input { mayHaveTakenEffect = mayHaveTakenEffect || rounds.mayHaveTakenEffect }
    guard case .requesting(let request, _) = state, request.hasEffect else { return }
    switch input {
    case .responded, .timedOut: mayHaveTakenEffect = true
    case .failed(let failure): mayHaveTakenEffect = mayHaveTakenEffect || failure.mayHaveTakenEffect
    case .start, .woke, .joined: break
    }
  }

  /// Ends the flow with the failure, and prefixes the message with the JSON pointer of the failed step.
  private mutating func fail(_ failure: FlowFailure) -> Effect {
    state = .finished
    var failure = failure
    failure.mayHaveTakenEffect = mayHaveTakenEffect
    let isStep = stepIndex < plan.steps.count
    // The failure of a concurrent round already names its step.
    if failure.pointer.isEmpty { failure.pointer = isStep ? plan.steps[stepIndex].pointer : "/return" }
    if !failure.message.hasPrefix(failure.pointer) {
      let verb = isStep ? " (\(plan.steps[stepIndex].verb))" : ""
      failure.message = "\(failure.pointer)\(verb): \(failure.message)"
    }
    if failure.message.utf8.count > FlowLimits.maxMessageBytes {
      failure.message = String(decoding: failure.message.utf8.prefix(FlowLimits.maxMessageBytes), as: UTF8.self) + "…"
    }
    return .failed(failure)
  }
}
