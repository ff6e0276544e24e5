internal import Clockwork

/// Decides when a token endpoint is asked again, and how long tasks wait for it.
struct TokenSchedule {
  enum Step: Equatable {
    case request
    case wait(Duration)
    case fail(TaskFailure)
  }

  /// How long tasks wait out an outage. An endpoint that has never responded is more likely a wrong URL.
  private static let patience = (known: Duration.seconds(120), unknown: Duration.seconds(15))
  private static let backoff = Backoff(first: .milliseconds(250), longest: .seconds(4))
  /// How long tasks share a refusal, such as that of a wrong secret.
  private static let refusalRetention = Duration.seconds(5)
  /// After this long without a request, a failure counts as a new outage.
  private static let outageGap = Duration.seconds(60)
  private static let zeroLifetimeBackoff = Backoff(first: .seconds(1), longest: .seconds(3_600), factor: 4)
  /// Without a lifetime, a token is used until the API refuses it.
  private static let unlimitedSeconds = 1e8

  private(set) var nextRequestAt = Instant.zero
  private var failure: TaskFailure?
  /// Consecutive ones, like `zeroLifetimes`.
  private var failures = 0
  private var zeroLifetimes = 0
  /// Since when the current outage has kept tasks waiting.
  private var blockedSince: Instant?
  private var hasResponded = false

  /// For a task without a valid token.
  mutating func step(at now: Instant) -> Step {
    guard now < nextRequestAt else { return .request }
    guard let failure else { return .wait(nextRequestAt - now) }
    let since = blockedSince ?? now
    blockedSince = since
    let deadline = since + (hasResponded ? Self.patience.known : Self.patience.unknown)
    return failure.isRetryable && nextRequestAt <= deadline ? .wait(nextRequestAt - now) : .fail(failure)
  }

  mutating func failed(_ cause: TaskFailure, at now: Instant) {
    if failure?.isRetryable != true || now > nextRequestAt + Self.outageGap { (failures, blockedSince) = (0, nil) }
    (failure, failures, hasResponded) = (cause, failures + 1, hasResponded || cause.answer != nil)
    let pause = cause.isRetryable ? Self.backoff.wholePause(afterFailures: failures) : Self.refusalRetention
    nextRequestAt = now + max(pause, cause.retryAfter ?? .zero)
  }

  /// `expires_in: 0` means either that the token is in its last second, or that it never expires. Asking again a second
  /// later shows which.
  ///
  /// - Returns: nil if the token must not be used.
  mutating func received(
    expiresIn: Double?, sentAt: Instant, at now: Instant
  ) -> (renewAt: Instant, expiresAt: Instant)? {
    (failure, hasResponded, nextRequestAt) = (nil, true, now)
    let seconds = min(expiresIn ?? .infinity, Self.unlimitedSeconds)
    guard seconds > 0 else {
      zeroLifetimes += 1
      let renewAt = now + Self.zeroLifetimeBackoff.wholePause(afterFailures: zeroLifetimes)
      guard zeroLifetimes == 1 else { return (renewAt, now + Duration(secondsClamped: Self.unlimitedSeconds)) }
      nextRequestAt = renewAt
      return nil
    }
    zeroLifetimes = 0
    let early = max(seconds * 0.75, seconds - 60)
    return (sentAt + Duration(secondsClamped: early), sentAt + Duration(secondsClamped: seconds))
  }
}
