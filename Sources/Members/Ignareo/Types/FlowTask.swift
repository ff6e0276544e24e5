internal import Fetch
internal import Flow
internal import JSON
internal import Messages

/// The built-in `flow` task type: a series of HTTP requests in one session, described in JSON. The pure `FlowMachine`
/// decides each step, and `FlowRun` performs it.
enum FlowTask {
  enum Purpose: Equatable {
    /// An ordinary task.
    case task
    /// The flow that `--login` runs. If `checksLanding` is true, the page on which the login ends is requested again,
    /// to check that the page can later be used to detect a lost login.
    case login(checksLanding: Bool)
  }

  static let type = type(purpose: .task) { _ in }

  /// Creates the task type. The `--login` flow uses its own instance, so that the caller can read the session's
  /// cookies.
  ///
  /// - Parameter observe: called with the session of each attempt, on the attempt's event loop.
  static func type(purpose: Purpose, observe: @escaping @Sendable (FlowSession) -> Void) -> TaskType {
    TaskType(
      name: "flow", summary: "makes several HTTP requests in one session, with conditions between them",
      timeout: .seconds(3600), schema: FlowSchema.value
    ) { value, compiler throws(ArgumentError) in
      let plan = try compiler.flow(value)
      let overrides = try FlowOverrides(flow: value, plan, compiler)
      var task = PreparedTask(isRepeatable: plan.isRepeatable, waitsForSlot: true) { context in
        // Adding tasks requires a batch. Check this before any request is sent.
        if plan.addsTasks, context.run.shared.batch == nil { throw AdditionBuffer.noBatch }
        if context.run.shared.declaredRepeatable == true, let step = plan.firstDeclaredWrite {
          throw contradiction(at: "/args\(step)/repeatable")
        }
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
      task.isFlow = true
      task.parsedBytes = plan.stepCount * Limits.flowStepBytes
      return task
    }
  }

  private static func contradiction(at pointer: String) -> TaskFailure {
    TaskFailure(
      .badArguments, "\(pointer) is false, but the task is declared repeatable; remove one of the two",
      mayHaveTakenEffect: false, pointer: pointer)
  }
}

extension TaskFailure {
  /// Converts a flow's failure into the task's failure. Prefixes the JSON Pointer of the failed step with `/args`, so
  /// that the pointer is relative to the task, as in validation errors at submission.
  init(_ failure: FlowFailure) {
    self.init(
      Code(failure.code), "/args\(failure.message)", isRetryable: failure.isRetryable,
      mayHaveTakenEffect: failure.mayHaveTakenEffect, pointer: "/args\(failure.pointer)")
    self.answer = failure.response.map { .init(url: $0.url, status: $0.status) }
    retryAfter = failure.retryAfter
    isForbiddenTarget = failure.isForbiddenTarget
  }
}

extension FlowFailure {
  /// Converts the failure of one of the flow's requests. Rewrites the JSON Pointer in an argument error, so that it
  /// points to the step that made the request.
  init(_ failure: TaskFailure, of request: FlowRequest) {
    self.init(failure)
    guard failure.code == .badArguments, let pointer = failure.pointer else { return }
    message = FlowRequest.relocatedMessage(message, pointer, stepPointer: request.pointer, verb: request.verb)
  }

  init(_ failure: TaskFailure) {
    self.init(
      Code(failure.code), failure.message, isRetryable: failure.isRetryable,
      mayHaveTakenEffect: failure.mayHaveTakenEffect)
    response = failure.answer.map { Response(url: $0.url, status: $0.status) }
    retryAfter = failure.retryAfter
    isForbiddenTarget = failure.isForbiddenTarget
  }
}

// Both switches are exhaustive on purpose, so that a code added to either enum must be mapped to the other.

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
      // A flow's request is not a separate task, so it has no task type that could be unknown and no worker that could
      // crash.
      case .internal, .unknownTask, .workerCrashed: .internal
      }
  }
}
