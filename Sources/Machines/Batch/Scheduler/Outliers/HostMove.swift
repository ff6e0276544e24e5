import Clockwork

/// The move of a host's tasks away from a node that could not connect, or whose request hung. It tests whether the node
/// or the host is at fault, so a host that fails on its next node too visits no third one.
struct HostMove: Sendable {
  private enum Phase: Equatable {
    case untried
    case failedAgain(at: Instant)
    case succeeded
  }

  let origin: NodeID
  let since: Instant
  /// The origin, or the next node once the tasks have returned.
  private(set) var avoided: NodeID
  private(set) var expiry: Instant
  /// Whether the origin's gate takes the failures for an outage of the host, and so counts no attempts.
  private(set) var isOutage: Bool
  /// How long the request hung; nil after a connect failure.
  private let hang: Duration?
  private let originRespondedAt: Instant?
  private var phase = Phase.untried

  /// - Parameter respondedAt: when the attempt's node last got a response from any host.
  init(after attempt: RequestAttempt, respondedAt: Instant?, at now: Instant) {
    (origin, avoided, since, expiry) = (attempt.node, attempt.node, now, now + OutlierLimits.untriedMove)
    (isOutage, originRespondedAt) = (attempt.isExcused, respondedAt)
    hang = attempt.isHang ? attempt.endedAt - attempt.beganAt : nil
  }

  var followsHang: Bool { hang != nil }
  var isUntried: Bool { phase == .untried }
  var hasSucceeded: Bool { phase == .succeeded }

  /// During an outage the origin's gate sends one request at a time. The next node's gate knows of no outage, and would
  /// lose a window of POSTs to a host that hangs. So the scheduler sends one task until it knows the outcome.
  func trialEnd(at now: Instant) -> Instant? {
    guard let hang, isOutage, phase == .untried else { return nil }
    let end = since + hang * 2 + OutlierLimits.trialMargin
    return now < end ? end : nil
  }

  /// Whether the next node's gate excuses a hang only because the URL is new to it.
  func voidsExcuse(of attempt: RequestAttempt) -> Bool {
    hang != nil && hasSucceeded && attempt.node != origin && attempt.isRetry && !attempt.isHostDown
  }

  /// Whether this failure calls for a new move. When both nodes have failed, one may be broken while the host was only
  /// restarting. So a new task moves the host again, unless its gate waits for the end of an outage; a retry does not.
  func isSuperseded(by attempt: RequestAttempt) -> Bool {
    guard attempt.node != avoided else { return false }
    return switch phase {
    case .untried: false
    case .failedAgain(let time):
      attempt.dispatchedAt >= time && !attempt.isRetry && !attempt.isExcused && (attempt.node == origin || !isOutage)
    case .succeeded: true
    }
  }

  /// After a failure on the next node, the tasks return if only the origin's gate can wait for the end of an outage,
  /// or if the origin is the node that was last seen working.
  mutating func recordFailure(_ attempt: RequestAttempt, respondedAt: Instant?, at now: Instant) {
    if attempt.node == origin, attempt.isExcused { isOutage = true }
    guard attempt.node != origin, phase == .untried, attempt.dispatchedAt >= since else { return }
    (phase, expiry) = (.failedAgain(at: now), now + OutlierLimits.move)
    let originWorkedLast = (originRespondedAt ?? .zero) > (respondedAt ?? .zero)
    if isOutage || (originWorkedLast && !attempt.isExcused) { avoided = attempt.node }
  }

  mutating func recordSuccess(at now: Instant) {
    (phase, expiry) = (.succeeded, min(expiry, now + OutlierLimits.move))
  }
}
