internal import Clockwork

// MARK: Retries

extension TaskContext {
  /// Runs an operation, and retries it with backoff after transient failures.
  ///
  /// Retrying stops when the operation succeeds, when it throws an error that the policy does not retry, or when no
  /// tries remain. All tries are part of the current attempt. The operation runs where the caller does.
  ///
  /// ```swift
  /// let response = try await context.retry(Retry(tries: 5)) {
  ///   try await session.get(url).checked()
  /// }
  /// context.log(response.text)
  /// ```
  ///
  /// If a failure's `TaskFailure.retryAfter` is longer than the policy's delay, the longer delay is used. If the delay
  /// would use up `timeLeft`, the error is thrown immediately, so that the task still has time to handle it.
  ///
  /// - Parameters:
  ///   - retry: The retry policy.
  ///   - operation: The operation to try.
  /// - Returns: The value of the first successful try.
  /// - Throws: The error of the last try, or `CancellationError` if the calling task is cancelled. If retrying stopped
  ///   because the tries or the time ran out, a note about that is appended to the message of a `TaskFailure`.
  @discardableResult
  public func retry<Value>(_ retry: Retry, _ operation: () async throws -> Value) async throws -> Value {
    try await self.retry(retry) { (_: Int) in try await operation() }
  }

  /// Runs an operation that receives the number of the current try, and retries it with backoff after transient
  /// failures.
  ///
  /// In all other respects, this method behaves like the overload whose operation has no parameter.
  ///
  /// - Parameters:
  ///   - retry: The retry policy.
  ///   - operation: The operation to try. Its argument is the number of the try, starting at 1.
  /// - Returns: The value of the first successful try.
  /// - Throws: The error of the last try, or `CancellationError` if the calling task is cancelled.
  @discardableResult
  public func retry<Value>(_ retry: Retry, _ operation: (_ number: Int) async throws -> Value) async throws -> Value {
    var number = 1
    while true {
      do { return try await operation(number) } catch {
        guard retry.allowsRetry(after: error) else { throw error }
        guard number < retry.tries else {
          throw retry.tries == 1 ? error : Self.annotated(error, "the last of \(retry.tries) tries")
        }
        try await pause(retry, afterFailures: number, error)
      }
      number += 1
    }
  }

  /// Sleeps for the backoff delay before the next try.
  ///
  /// - Throws: `error` if the delay would not end before the task's deadline.
  private func pause(_ retry: Retry, afterFailures number: Int, _ error: any Error) async throws {
    var generator = SystemRandomNumberGenerator()
    let backoffDelay = retry.pause(afterFailures: number, using: &generator)
    let pause = max(backoffDelay, (error as? TaskFailure)?.retryAfter ?? .zero)
    let timeLeft = self.timeLeft
    guard pause < timeLeft else {
      throw Self.annotated(
        error,
        "try \(number) of \(retry.tries), not retried: the backoff of \(pause.inSeconds.rounded(toPlaces: 3)) s "
          + "would exceed the \(timeLeft.inSeconds.rounded(toPlaces: 3)) s left of the time limit")
    }
    try await sleep(pause)
  }

  /// Appends a note to the message of a `TaskFailure`. Any other error is returned unchanged.
  private static func annotated(_ error: any Error, _ note: String) -> any Error {
    guard var failure = error as? TaskFailure else { return error }
    failure.message += " (\(note))"
    return failure
  }
}
