import Clockwork

/// The retry state for a node that cannot be reached: exponential backoff, until a grace period expires.
struct Outage: Sendable {
  /// Whether the start of the outage has been logged and its end has not.
  var isLogged = false
  /// When to stop waiting; nil while the node responds.
  private(set) var deadline: Instant?
  /// Whether the deadline has already been extended for one last try.
  private var isExtended = false
  private var tries = 0
  /// The number of consecutive refused connections.
  private var refusals = 0

  /// Starts the grace period.
  ///
  /// - Returns: the deadline, or nil if the outage had already begun.
  @discardableResult
  mutating func begin(at now: Instant, grace: Duration) -> Instant? {
    guard deadline == nil else { return nil }
    deadline = now + grace
    return deadline
  }

  /// Extends the deadline to allow one last try.
  ///
  /// - Returns: the new deadline, or nil if the deadline has been extended before.
  mutating func extend(at now: Instant) -> Instant? {
    guard !isExtended else { return nil }
    deadline = now + DispatchLimits.lastTryTimeout
    isExtended = true
    tries = 0
    return deadline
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
    isExtended = false
    tries = 0
    refusals = 0
  }
}
