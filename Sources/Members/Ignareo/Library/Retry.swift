/// A retry policy for `TaskContext.retry(_:_:)`: how many times to try an operation, how long to back off between
/// tries, and which errors to retry.
///
/// The delay grows exponentially, and is randomized by default.
///
/// ```swift
/// let policy = Retry(tries: 5, delay: .milliseconds(500), maxDelay: .seconds(10))
/// try await context.retry(policy) {
///   try await session.get(url).checked()
/// }
/// ```
public struct Retry: Sendable {
  /// How the delay between tries is randomized, so that clients that failed together do not retry together.
  public enum Jitter: Sendable, CaseIterable {
    /// Waits for a random time between zero and the full delay. This spreads out retries the most.
    case full
    /// Waits for a random time between half of the delay and the full delay. Use this to guarantee a minimum wait.
    case equal
    /// Always waits for the full delay.
    case none
  }

  /// The maximum number of tries, including the first. It is always at least 1.
  public let tries: Int
  let backoff: Backoff
  private let repeatable: Bool
  private let isTransient: @Sendable (any Error) -> Bool

  /// Creates a retry policy.
  ///
  /// - Parameters:
  ///   - tries: The maximum number of tries, including the first. A value below 1 is treated as 1.
  ///   - delay: The delay after the first failure, before jitter. Defaults to 200 milliseconds.
  ///   - maxDelay: The maximum delay, before jitter. Defaults to 30 seconds.
  ///   - factor: The factor by which the delay grows after each failure. Defaults to 2. A factor of 1 or less keeps the
  ///     delay constant.
  ///   - jitter: How the delay is randomized. Defaults to `.full`.
  ///   - repeatable: Whether the operation is safe to repeat even if a failed try may have taken effect. Defaults to
  ///     `true`. If `false`, only a failure whose `TaskFailure.mayHaveTakenEffect` is `false` is retried, such as a
  ///     refused connection. In that case, make only one request in the operation, because a failure does not account
  ///     for the effects of earlier requests.
  ///   - isTransient: Returns whether another try may succeed after the given error. Defaults to
  ///     `Retry.isTransient(_:)`. It is not called for `CancellationError`, which is never retried.
  public init(
    tries: Int, delay: Duration = .milliseconds(200), maxDelay: Duration = .seconds(30), factor: Double = 2,
    jitter: Jitter = .full, repeatable: Bool = true,
    when isTransient: @escaping @Sendable (any Error) -> Bool = Self.isTransient
  ) {
    self.tries = max(1, tries)
    backoff = Backoff(initialPause: delay, maxPause: maxDelay, factor: factor, jitter: jitter)
    self.repeatable = repeatable
    self.isTransient = isTransient
  }

  /// Returns whether an error is a `TaskFailure` whose `isRetryable` is `true`. This is the default test for which
  /// errors to retry.
  ///
  /// For a `Session`, such errors include timeouts, refused or broken connections, DNS failures, and statuses such as
  /// 503 for which `Response.checked()` throws. Errors of any other type are not considered transient.
  @Sendable public static func isTransient(_ error: any Error) -> Bool { (error as? TaskFailure)?.isRetryable ?? false }

  /// Returns how long to wait before the next try, including jitter.
  ///
  /// - Parameters:
  ///   - failures: The number of tries that have failed so far, starting at 1.
  ///   - generator: The source of randomness for the jitter. A seeded generator produces reproducible delays.
  public func pause(afterFailures failures: Int, using generator: inout some RandomNumberGenerator) -> Duration {
    backoff.pause(afterFailures: failures, using: &generator)
  }

  /// Returns whether the policy allows a retry after this error. The caller checks the number of tries.
  func allowsRetry(after error: any Error) -> Bool {
    if error is CancellationError { return false }
    // An error that is not a `TaskFailure` is assumed to have possibly taken effect.
    if !repeatable, (error as? TaskFailure)?.mayHaveTakenEffect ?? true { return false }
    return isTransient(error)
  }
}
