internal import Clockwork
internal import Flow
internal import HTTP
internal import JSON
internal import Loop
internal import Net

/// `flow`: several requests in one session, as data. `FlowMachine` decides; here its requests are made.
enum FlowTask {
  static let type = TaskType(
    name: "flow", summary: "makes several HTTP requests in one session, with conditions between them",
    timeout: .seconds(3600), schema: FlowSchema.value
  ) { value throws(TaskFailure) in
    let plan = try plan(value)
    return PreparedTask(isRepeatable: plan.isRepeatable, waitsForPlace: true) {
      try await run(plan, $0)
    }
  }

  static func plan(_ value: JSONValue) throws(TaskFailure) -> FlowPlan {
    do throws(FlowRefusal) { return try FlowPlan(value, rules: rules) } catch {
      throw TaskFailure(.badArguments, error.message, pointer: error.pointer)
    }
  }

  /// A request's fields are those of `http`, and read by the same code.
  private static let rules = RequestRules(fields: HTTPArguments.names) { arguments in
    do throws(TaskFailure) {
      _ = try HTTPArguments(arguments)
      return nil
    } catch { return (error.pointer ?? "", error.message) }
  }

  private static func run(_ plan: FlowPlan, _ context: TaskContext) async throws -> JSONValue {
    var machine = FlowMachine(plan, seed: context.runner.generator.next())
    // The session: its cookies. Connections are the loop's.
    let cookies = CookieJar()
    var input = FlowMachine.Input.start
    while true {
      let computing = context.runner.computing
      while computing.areSpent { try await context.sleep(.zero) }
      switch computing.compute({ machine.handle(input, at: MonotonicClock.now, date: WallClock.now) }) {
      case .request(let request): input = try await answer(to: request, cookies, context)
      case .sleep(let end):
        context.run.shared.begin()
        input = try await sleep(until: end, context)
      case .done(let value): return value
      case .failed(let failure): throw TaskFailure(failure)
      }
    }
  }

  private static func answer(
    to request: FlowRequest, _ cookies: CookieJar, _ context: TaskContext
  ) async throws -> FlowMachine.Input {
    do {
      var arguments = try HTTPArguments(request.arguments)
      arguments.request.cookies = cookies
      if let deadline = request.deadline {
        // A poll's last request may not outlast it; none has no time at all.
        let left = max(.milliseconds(1), deadline - MonotonicClock.now)
        arguments.request.timeout = min(left, arguments.request.timeout ?? left)
      }
      let response = try await HTTPTask.response(arguments, context, body: bodyUse(of: request))
      let text = request.needsText ? try await BodyText.read(response, context) : nil
      let json = request.needsJSON ? try await BodyText.read(response, isJSON: true, context) : nil
      let body = text ?? json ?? response.body
      return .answered(
        FlowResponse(
          members: try HTTPTask.value(response, arguments), body: body, json: json == body ? nil : json,
          status: response.status, contentType: response.headers["content-type"]))
    } catch let failure as TaskFailure {
      return .failed(FlowFailure(failure, of: request))
    }
  }

  private static func bodyUse(of request: FlowRequest) -> HTTPClientRequest.BodyUse {
    if request.needsText || request.needsJSON { return .kept }
    return request.needsLength ? .counted : .dropped
  }

  /// The attempt's own limit is told as the step that it ended, and not as an attempt that may have done anything.
  private static func sleep(until end: Instant, _ context: TaskContext) async throws -> FlowMachine.Input {
    do {
      try await context.sleep(max(.zero, end - MonotonicClock.now))
      return .woke
    } catch {
      guard context.cancellation == .timeout else { throw error }
      return .outOfTime("the attempt's timeout_s was over")
    }
  }
}

extension TaskFailure {
  /// The pointer begins at the task, as it does in what is refused when it is registered.
  fileprivate init(_ failure: FlowFailure) {
    self.init(
      Code(failure.code), "/args\(failure.message)", isRetryable: failure.isRetryable,
      mayHaveTakenEffect: failure.mayHaveTakenEffect, pointer: "/args\(failure.pointer)")
    answer = failure.answer.map { Answer(url: $0.url, status: $0.status) }
    (retryAfter, isForbiddenTarget) = (failure.retryAfter, failure.isForbiddenTarget)
  }
}

extension FlowFailure {
  fileprivate init(_ failure: TaskFailure, of request: FlowRequest) {
    var message = failure.message
    if failure.code == .badArguments, let pointer = failure.pointer {
      message = FlowRequest.translated(message, pointer, place: request.place, verb: request.verb)
    }
    self.init(
      Code(failure.code), message, isRetryable: failure.isRetryable, mayHaveTakenEffect: failure.mayHaveTakenEffect)
    answer = failure.answer.map { Answer(url: $0.url, status: $0.status) }
    (retryAfter, isForbiddenTarget) = (failure.retryAfter, failure.isForbiddenTarget)
  }
}

// Every code is named in both: one that is added to either list has to be given its meaning in the other.

extension TaskFailure.Code {
  fileprivate init(_ code: FlowFailure.Code) {
    self =
      switch code {
      case .timeout: .timeout
      case .lost: .lost
      case .connect: .connect
      case .dns: .dns
      case .tls: .tls
      case .assertion: .assertion
      case .rejected: .rejected
      case .internal: .internal
      case .badArguments: .badArguments
      case .httpStatus: .httpStatus
      case .tooLarge: .tooLarge
      }
  }
}

extension FlowFailure.Code {
  fileprivate init(_ code: TaskFailure.Code) {
    self =
      switch code {
      case .timeout: .timeout
      case .lost: .lost
      case .connect: .connect
      case .dns: .dns
      case .tls: .tls
      case .assertion: .assertion
      case .rejected: .rejected
      case .badArguments: .badArguments
      case .httpStatus: .httpStatus
      case .tooLarge: .tooLarge
      // A request is no task of its own: neither its type nor a worker can be at fault.
      case .internal, .unknownTask, .workerCrashed: .internal
      }
  }
}
