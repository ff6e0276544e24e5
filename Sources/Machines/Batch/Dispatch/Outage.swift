import Clockwork

/// A time in which a node cannot be reached: when to try again, and when no more.
struct Outage: Sendable {
  /// Whether its beginning was told and its end was not.
  var isTold = false
  /// When to stop waiting; nil while the node responds.
  private(set) var deadline: Instant?
  private var isExtended = false
  private var tries = 0
  private var refusals = 0

  /// - Returns: the deadline, unless the outage has begun before.
  @discardableResult
  mutating func begin(at now: Instant, grace: Duration) -> Instant? {
    guard deadline == nil else { return nil }
    deadline = now + grace
    return deadline
  }

  /// Makes time for a last try, once.
  ///
  /// - Returns: the new deadline.
  mutating func extend(at now: Instant) -> Instant? {
    guard !isExtended else { return nil }
    (deadline, isExtended, tries) = (now + DispatchLimits.lastTry, true, 0)
    return deadline
  }

  /// The pause before the next try; nil when it is no use to wait any longer.
  ///
  /// - Parameters:
  ///   - grace: how long to wait, if the outage begins now.
  ///   - isRefused: the node's host says that nobody listens there: after a few of these the process is gone.
  ///   - isLast: a try that fails is not made again.
  mutating func next(
    at now: Instant, grace: Duration = DispatchLimits.defaultGrace, isRefused: Bool, isLast: Bool
  ) -> Duration? {
    begin(at: now, grace: grace)
    refusals = isRefused ? refusals + 1 : 0
    guard let deadline, now < deadline, refusals < DispatchLimits.attachRefusals else { return nil }
    guard tries == 0 || !isLast else { return nil }
    tries += 1
    return min(DispatchLimits.longestAttachPause, DispatchLimits.firstAttachPause * (1 << min(tries - 1, 16)))
  }

  /// The node has said something.
  mutating func isOver() {
    guard deadline != nil else { return }
    (deadline, isExtended, tries, refusals) = (nil, false, 0, 0)
  }
}
