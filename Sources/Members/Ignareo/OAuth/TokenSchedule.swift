internal import Clockwork

/// Decides when to send the next request to an OAuth 2 token endpoint, and how long tasks wait for a token.
struct TokenSchedule {
  enum Step: Equatable {
    case request
    case wait(Duration)
    case fail(TaskFailure)
  }

  /// How long tasks wait for an outage to end. The wait is shorter if the endpoint has never responded (`unknown`),
  /// because its URL is then more likely to be wrong.
  private static let outageTimeout = (known: Duration.seconds(120), unknown: Duration.seconds(15))
  private static let backoff = Backoff(initialPause: .milliseconds(250), maxPause: .seconds(4))
  /// How long a non-retryable failure, such as a wrong secret, is returned to all tasks before the endpoint is asked
  /// again.
  private static let refusalRetention = Duration.seconds(5)
  /// After this long without a request, a failure counts as a new outage.
  private static let outageGap = Duration.seconds(60)
  /// The renewal interval while the endpoint keeps issuing tokens with `expires_in: 0`.
  private static let zeroLifetimeBackoff = Backoff(initialPause: .seconds(1), maxPause: .seconds(3_600), factor: 4)
  /// The lifetime of a token that has no expiry, about three years. Such a token is used until the API rejects it.
  private static let unlimitedSeconds = 1e8

  private(set) var nextRequestAt = Instant.zero
  private var lastFailure: TaskFailure?
  /// The number of consecutive failed requests.
  private var failureCount = 0
  /// The number of consecutive tokens with `expires_in: 0`.
  private var zeroLifetimeCount = 0
  /// When tasks began to wait for the current outage to end.
  private var blockedSince: Instant?
  private var hasResponded = false

  /// Returns what a task without a valid token should do next.
  mutating func step(at now: Instant) -> Step {
    guard now < nextRequestAt else { return .request }
    guard let lastFailure else { return .wait(nextRequestAt - now) }
    let since = blockedSince ?? now
    blockedSince = since
    let deadline = since + (hasResponded ? Self.outageTimeout.known : Self.outageTimeout.unknown)
    // Wait for the next request, unless the failure is permanent or the request would come after the deadline.
    return lastFailure.isRetryable && nextRequestAt <= deadline ? .wait(nextRequestAt - now) : .fail(lastFailure)
  }

  /// Records a failed token request, and schedules the next request.
  mutating func failed(_ cause: TaskFailure, at now: Instant) {
    // Restart the backoff unless this failure continues an outage.
    if lastFailure?.isRetryable != true || now > nextRequestAt + Self.outageGap {
      failureCount = 0
      blockedSince = nil
    }
    lastFailure = cause
    failureCount = failureCount + 1
    hasResponded = hasResponded || cause.answer != nil
    let pause = cause.isRetryable ? Self.backoff.basePause(afterFailures: failureCount) : Self.refusalRetention
    nextRequestAt = now + max(pause, cause.retryAfter ?? .zero)
  }

  /// Records a new token. `expires_in: 0` means either that the token is in its last second, or that it never expires.
  /// A second request one second later distinguishes the two cases.
  ///
  /// - Returns: when to renew the token and when it expires, or nil if the token must not be used.
  mutating func received(
    expiresIn: Double?, sentAt: Instant, at now: Instant
  ) -> (renewAt: Instant, expiresAt: Instant)? {
    lastFailure = nil
    hasResponded = true
    nextRequestAt = now
    let seconds = min(expiresIn ?? .infinity, Self.unlimitedSeconds)
    guard seconds > 0 else {
      zeroLifetimeCount += 1
      let renewAt = now + Self.zeroLifetimeBackoff.basePause(afterFailures: zeroLifetimeCount)
      // After the first such token, ask again soon. If the next has no lifetime either, assume that it never expires.
      guard zeroLifetimeCount == 1 else { return (renewAt, now + Duration(secondsClamped: Self.unlimitedSeconds)) }
      nextRequestAt = renewAt
      return nil
    }
    zeroLifetimeCount = 0
    // Renew one minute before the expiry, but not before three quarters of the lifetime have passed.
    let renewAfterSeconds = max(seconds * 0.75, seconds - 60)
    return (sentAt + Duration(secondsClamped: renewAfterSeconds), sentAt + Duration(secondsClamped: seconds))
  }
}
