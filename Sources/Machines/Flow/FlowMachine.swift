package import Clockwork
package import JSON

/// Runs a flow: says what to do next, and takes what came of it. It does no I/O and owns no clock.
///
/// The first input is `start`; after that, each effect but the last two is answered by one input of its kind:
/// `request` by `answered` or `failed`, `add` by `woke` or `failed`, `sleep` and `waitUntil` by `woke`, `rounds` by
/// `joined`; `outOfTime` may stand in for any but the last. `done` and `failed` end it.
package struct FlowMachine: Sendable {
  package enum Input: Sendable {
    case start
    case answered(FlowResponse)
    /// The request came to nothing, or its answer is no success.
    case failed(FlowFailure)
    case woke
    indirect case joined(FlowRounds)
    /// Whoever runs the flow has no more time for it; the text says why.
    case outOfTime(String)
  }

  package enum Effect: Sendable {
    case request(FlowRequest)
    case sleep(until: Instant)
    /// `woke` may come early, with this as its date, if the next effect is then held back until this time.
    case waitUntil(Timestamp)
    case add(FlowChild)
    indirect case rounds(FlowRounds)
    case done(JSONValue)
    case failed(FlowFailure)
  }

  enum State: Sendable {
    /// The step at `place` has not begun.
    case before
    /// Its request is out; as a round of a poll, if it is one.
    case requesting(RequestStep, Poll?)
    /// Between two rounds.
    case resting(Poll)
    /// In a `sleep_s`, `wait_until`, `add` or `again`.
    case waiting
    /// Other machines run the rounds of its loop, which ends before this step.
    case joining(end: Int)
    case over
  }

  /// The state of a machine that runs one concurrent round of another.
  struct Branch: Sendable {
    let step: RoundsStep
    var collected = CollectedLists()
  }

  let plan: FlowPlan
  var state = State.before
  /// The step that runs; behind the last one it is `return`'s turn.
  var place = 0
  var variables: Variables
  var loops = Loops()
  var branch: Branch?
  /// Something was sent that asks for more than an answer: a second run could have its effect a second time.
  package private(set) var mayHaveActed = false

  /// - Parameter seed: of what the flow leaves to chance.
  package init(_ plan: FlowPlan, seed: UInt64 = 0) {
    self.plan = plan
    variables = plan.variables
    variables.generator = SplitMix64(seed: seed)
  }

  /// - Parameter date: what the calendar says now, for those who read it.
  package mutating func handle(
    _ input: Input, at now: Instant, date: Timestamp = Timestamp(milliseconds: 0)
  ) -> Effect {
    variables.workLeft = FlowLimits.work
    variables.date = date
    note(input)
    do throws(FlowFailure) {
      switch (state, input) {
      case (.over, _): preconditionFailure("a flow that is over was given an input")
      case (.requesting(_, let poll?), .failed(let failure)): return try roundFailed(poll, failure, now)
      case (_, .failed(let failure)): throw failure
      case (.requesting(_, let poll?), .outOfTime(let why)), (.resting(let poll), .outOfTime(let why)):
        var failure = FlowFailure(.timeout, "\(why)\(seen(by: poll))")
        failure.retryAfter = poll.pauseLeft(at: now)
        throw failure
      case (_, .outOfTime(let why)): throw FlowFailure(.timeout, why)
      case (.before, .start), (.before, .woke): return try advance(now)
      case (.waiting, .woke): return try advance(past: place, now)
      case (.joining(let end), .joined(let rounds)): return try join(rounds, end: end, now)
      case (.resting(let poll), .woke): return try round(of: poll, now)
      case (.requesting(let request, nil), .answered(let response)):
        try keep(response, of: request)
        return try advance(past: place, now)
      case (.requesting(_, let poll?), .answered(let response)): return try roundEnded(poll, response, now)
      // The input itself is not printed: an answer may hold secrets.
      default: preconditionFailure("a flow was given an input that does not fit its step \(place)")
      }
    } catch { return end(error) }
  }

  /// The ledger: did a request that is not safe go out, or may it have? One that surely failed before that did not.
  private mutating func note(_ input: Input) {
    if case .joined(let rounds) = input { mayHaveActed = mayHaveActed || rounds.mayHaveActed }
    guard case .requesting(let request, _) = state, !request.verb.isSafe else { return }
    switch input {
    case .answered, .outOfTime: mayHaveActed = true
    case .failed(let failure): mayHaveActed = mayHaveActed || failure.mayHaveTakenEffect
    case .start, .woke, .joined: break
    }
  }

  private mutating func end(_ failure: FlowFailure) -> Effect {
    state = .over
    var failure = failure
    failure.mayHaveTakenEffect = mayHaveActed
    let isStep = place < plan.steps.count
    // The failure of a concurrent round already names its step.
    if failure.pointer.isEmpty { failure.pointer = isStep ? plan.steps[place].pointer : "/return" }
    if !failure.message.hasPrefix(failure.pointer) {
      let verb = isStep ? " (\(plan.steps[place].verb))" : ""
      failure.message = "\(failure.pointer)\(verb): \(failure.message)"
    }
    if failure.message.utf8.count > FlowLimits.messageBytes {
      failure.message = String(decoding: failure.message.utf8.prefix(FlowLimits.messageBytes), as: UTF8.self) + "…"
    }
    return .failed(failure)
  }
}
