internal import Clockwork
internal import Flow
internal import HTTP
internal import JSON
internal import Loop
internal import Net

/// One attempt of a flow: the shell of `FlowMachine`.
struct FlowRun {
  private static let backoff = Backoff(first: Limits.firstBackoff, longest: Limits.longestBackoff)

  private let context: TaskContext
  private var machine: FlowMachine
  /// The session. Connections belong to the loop.
  private let cookies = CookieJar()
  /// Whether a new attempt would have to repeat requests that succeeded.
  private var hasProgress = false
  /// That of the last request, with the details that the machine does not carry.
  private var lastFailure: TaskFailure?

  init(_ plan: FlowPlan, _ context: TaskContext) {
    (self.context, machine) = (context, FlowMachine(plan, seed: context.runner.generator.next()))
  }

  private var shared: TaskRun.Shared { context.run.shared }

  mutating func value() async throws -> JSONValue {
    var input = FlowMachine.Input.start
    while true {
      while context.runner.computing.areSpent { try await context.sleep(.zero) }
      switch step(input) {
      case .request(let request): input = try await perform(request)
      case .sleep(let end):
        shared.begin()
        input = try await sleep(until: end)
      case .waitUntil(let time): input = try await wait(until: time)
      case .done(let value):
        try await context.waitForStartTime()
        return value
      case .failed(let failure): throw TaskFailure(failure).withDetails(of: lastFailure)
      }
    }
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
    while true {
      do {
        let response = try await send(request)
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

  private func send(_ request: FlowRequest) async throws -> FlowResponse {
    var arguments = try HTTPArguments(request.arguments)
    arguments.request.cookies = cookies
    if let deadline = request.deadline {
      // A poll's last request must not outlast the poll.
      let left = max(.milliseconds(1), deadline - MonotonicClock.now)
      arguments.request.timeout = min(left, arguments.request.timeout ?? left)
    }
    let use: HTTPClientRequest.BodyUse =
      request.needsText || request.needsJSON ? .kept : request.needsLength ? .counted : .dropped
    let response = try await HTTPTask.response(arguments, context, body: use)
    let text = request.needsText ? try await BodyText.read(response, context) : nil
    let json = request.needsJSON ? try await BodyText.read(response, isJSON: true, context) : nil
    let body = text ?? json ?? response.body
    return FlowResponse(
      members: try HTTPTask.value(response, arguments), body: body, json: json == body ? nil : json,
      status: response.status, contentType: response.headers["content-type"])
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
      return .outOfTime("the attempt's timeout_s was over")
    }
  }
}

extension TaskFailure {
  fileprivate func withDetails(of request: TaskFailure?) -> TaskFailure {
    guard let request, request.code == code, request.answer == answer else { return self }
    var failure = self
    (failure.responseText, failure.isAccessDenied) = (request.responseText, request.isAccessDenied)
    return failure
  }
}
