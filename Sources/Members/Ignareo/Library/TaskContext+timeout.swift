internal import Loop

// MARK: Timeouts

extension TaskContext {
  /// Runs an operation as a child task with a timeout, and returns its value.
  ///
  /// When the timeout expires, the operation and its child tasks are cancelled, and this method waits for them to
  /// finish. Cancellation is cooperative: calls such as `sleep(_:)` and HTTP requests throw `CancellationError`. If the
  /// operation returns a value despite the cancellation, this method returns that value.
  ///
  /// ```swift
  /// let page = try await context.withTimeout(.seconds(30)) { context -> Response in
  ///   while true {
  ///     let page = try await session.get(url)
  ///     if page.text.contains("in stock") { return page }
  ///     try await context.sleep(.milliseconds(200))
  ///   }
  /// }
  /// context.log("in stock at \(page.url)")
  /// ```
  ///
  /// Timeouts can be nested, and the attempt's own timeout still applies. The earliest deadline takes effect, and
  /// `timeLeft` on the operation's context reports the time until that deadline.
  ///
  /// - Parameters:
  ///   - limit: The timeout, measured from this call. If it is zero or negative, this method throws without starting
  ///     the operation.
  ///   - operation: The operation, which receives its own context.
  /// - Throws: A `TaskFailure` with the code `timeout` if this call's timeout expired. Otherwise, the error that the
  ///   operation threw, which is typically `CancellationError` if the calling task was cancelled or an enclosing
  ///   timeout expired.
  @discardableResult
  public func withTimeout<Value: Sendable>(
    _ limit: Duration, _ operation: @escaping @Sendable (TaskContext) async throws -> Value
  ) async throws -> Value {
    guard limit > .zero else { throw LimitedTask<Value>.timedOut(limit, mayHaveTakenEffect: false) }
    guard runner.loop.isPinned() else { return try await runner.bridge.run { try await withTimeout(limit, operation) } }
    let task = LimitedTask(of: run, timeLimit: limit, operation)
    run.adopt(task)
    return try await task.waitWithTimeout()
  }
}
