internal import Fetch
internal import Flow
internal import JSON
internal import Messages

/// `flow`: several requests in one session, as data. `FlowMachine` decides, and `FlowRun` performs.
enum FlowTask {
  enum Purpose: Equatable {
    case task
    /// The flow of `--login`. See `LandingCheck`.
    case login(checksLanding: Bool)
  }

  static let type = type(purpose: .task) { _ in }

  /// - Parameter observe: gets the session of each attempt, on its loop.
  static func type(purpose: Purpose, observe: @escaping @Sendable (FlowSession) -> Void) -> TaskType {
    TaskType(
      name: "flow", summary: "makes several HTTP requests in one session, with conditions between them",
      timeout: .seconds(3600), schema: FlowSchema.value
    ) { value, compiler throws(ArgumentError) in
      let plan = try compiler.flow(value)
      let overrides = try FlowOverrides(flow: value, plan, compiler)
      var task = PreparedTask(isRepeatable: plan.isRepeatable, waitsForPlace: true) { context in
        // Fails before the first request, instead of after it.
        if plan.addsTasks, context.run.shared.batch == nil { throw AdditionBuffer.noBatch }
        let session = FlowSession(flow: value, overrides: overrides, isLogin: purpose != .task)
        observe(session)
        var run = FlowRun(plan, session, context)
        let value = try await run.value()
        if purpose == .login(checksLanding: true), let landing = session.trail?.landing {
          try await session.landingCheck?.run(on: landing, cookies: session.cookies, context)
        }
        return value
      }
      task.observesStartTime = true
      task.parsedBytes = plan.stepCount * Limits.flowStepBytes
      return task
    }
  }
}

extension TaskFailure {
  /// The pointer begins at the task, as it does in what is refused when it is registered.
  init(_ failure: FlowFailure) {
    self.init(
      Code(failure.code), "/args\(failure.message)", isRetryable: failure.isRetryable,
      mayHaveTakenEffect: failure.mayHaveTakenEffect, pointer: "/args\(failure.pointer)")
    answer = failure.answer.map { Answer(url: $0.url, status: $0.status) }
    (retryAfter, isForbiddenTarget) = (failure.retryAfter, failure.isForbiddenTarget)
  }
}

extension FlowFailure {
  init(_ failure: TaskFailure, of request: FlowRequest) {
    self.init(failure)
    guard failure.code == .badArguments, let pointer = failure.pointer else { return }
    message = FlowRequest.translated(message, pointer, place: request.place, verb: request.verb)
  }

  init(_ failure: TaskFailure) {
    self.init(
      Code(failure.code), failure.message, isRetryable: failure.isRetryable,
      mayHaveTakenEffect: failure.mayHaveTakenEffect)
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
