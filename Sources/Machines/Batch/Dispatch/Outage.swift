import Clockwork

/// The retry state for a node that cannot be reached: exponential backoff, until a grace period expires.
struct Outage: Sendable {
  enum Stage: Sendable, Equatable {
    case grace
    /// The grace period ended at this time, but the node may still be running non-repeatable tasks.
    case stopping(since: Instant)
    case lastTry
  }

  /// Whether the start of the outage has been logged and its end has not.
  var isLogged = false
  /// When to stop waiting; nil while the node responds.
  private(set) var deadline: Instant?
  private(set) var stage = Stage.grace
  private(set) var beganAt = Instant.zero
  private var tries = 0
  /// The number of consecutive refused connections.
  private var refusals = 0

  /// Starts the grace period.
  ///
  /// - Returns: the deadline, or nil if the outage had already begun.
  @discardableResult
  mutating func begin(at now: Instant, grace: Duration) -> Instant? {
    guard deadline == nil else { return nil }
    beganAt = now
    deadline = now + grace
    return deadline
  }

  /// Moves the deadline for a later stage, and restarts the backoff.
  mutating func extend(to deadline: Instant, as stage: Stage) {
    self.deadline = deadline
    self.stage = stage
    tries = 0
  }

  /// Records a failed try, and returns the delay before the next one, or nil to give up.
  ///
  /// - Parameters:
  ///   - grace: how long to keep trying, if this failure starts the outage.
  ///   - isRefused: whether the connection was refused. After a few consecutive refusals, the node's process is
  ///     considered gone.
  ///   - isLast: whether to allow only a single retry.
  mutating func nextRetryDelay(
    at now: Instant, grace: Duration = DispatchLimits.defaultGrace, isRefused: Bool, isLast: Bool
  ) -> Duration? {
    begin(at: now, grace: grace)
    refusals = isRefused ? refusals + 1 : 0
    guard let deadline, now < deadline, refusals < DispatchLimits.maxAttachRefusals else { return nil }
    guard tries == 0 || !isLast else { return nil }
    tries += 1
    return min(DispatchLimits.maxAttachBackoff, DispatchLimits.initialAttachBackoff * (1 << min(tries - 1, 16)))
  }

  /// Ends the outage, because the node has responded.
  mutating func reset() {
    guard deadline != nil else { return }
    deadline = nil
    stage = .grace
    tries = 0
    refusals = 0
  }
}
