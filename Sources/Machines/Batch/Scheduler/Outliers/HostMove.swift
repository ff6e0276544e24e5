import Clockwork

/// When a node cannot connect to a host, or its request hangs (gets no response), either the node or the host may be
/// the cause. To find out which, the scheduler moves the host's tasks from that node (the origin) to another (the next
/// node). This type is the state of one such move. If the host fails on the next node too, the host is the likely
/// cause, so its tasks do not move to a third node.
///
/// Each node has a gate, which is its rate and concurrency limiter. When a gate detects an outage of a host, it excuses
/// the failures, which means that they do not count against a task's attempt limit.
struct HostMove: Sendable {
  /// The outcome on the next node.
  private enum Phase: Equatable {
    case untried
    case failedAgain(at: Instant)
    case succeeded
  }

  let origin: NodeID
  /// When the move began.
  let since: Instant
  /// The node that the host's tasks avoid. This is the origin at first, and the next node if the tasks have returned to
  /// the origin.
  private(set) var avoided: NodeID
  private(set) var expiry: Instant
  /// Whether the origin's gate considers the host to be down, and so excuses the failures.
  private(set) var isOutage: Bool
  /// How long the request hung; nil after a connect failure.
  private let hangDuration: Duration?
  /// When the origin had last received a response from any host, as of the start of the move.
  private let originRespondedAt: Instant?
  private var phase = Phase.untried

  /// - Parameter respondedAt: when the attempt's node last got a response from any host.
  init(after attempt: RequestAttempt, respondedAt: Instant?, at now: Instant) {
    origin = attempt.node
    avoided = attempt.node
    since = now
    expiry = now + OutlierLimits.untriedMoveDuration
    isOutage = attempt.isExcused
    originRespondedAt = respondedAt
    hangDuration = attempt.isHang ? attempt.endedAt - attempt.beganAt : nil
  }

  var followsHang: Bool { hangDuration != nil }
  var isUntried: Bool { phase == .untried }
  var hasSucceeded: Bool { phase == .succeeded }

  /// Returns the time until which the scheduler sends only one of the host's tasks to the next node; nil if there is no
  /// such restriction.
  ///
  /// During an outage, the origin's gate sends one request at a time. The next node's gate does not know about the
  /// outage, so it would send many POSTs at once to a hanging host and lose them all.
  func trialEnd(at now: Instant) -> Instant? {
    guard let hangDuration, isOutage, phase == .untried else { return nil }
    let end = since + hangDuration * 2 + OutlierLimits.trialMargin
    return now < end ? end : nil
  }

  /// Whether a hang must count as an attempt although the next node's gate excused it. A gate excuses the first failure
  /// of any URL, but the host has responded since the move, so the URL is the cause.
  func voidsExcuse(of attempt: RequestAttempt) -> Bool {
    hangDuration != nil && hasSucceeded && attempt.node != origin && attempt.isRetry && !attempt.isHostDown
  }

  /// Whether this failure should start a new move.
  ///
  /// If both nodes have failed, one of them may be broken while the host was only restarting. So the failure of a
  /// task's first attempt moves the host again, unless the node's gate is waiting for an outage to end. The failure of
  /// a retry does not.
  func isSuperseded(by attempt: RequestAttempt) -> Bool {
    guard attempt.node != avoided else { return false }
    return switch phase {
    case .untried: false
    case .failedAgain(let time):
      // The attempt must have been sent after the second failure, be its task's first, and not be excused. During an
      // outage it must also come from the origin, because only the origin's gate knows about the outage.
      attempt.dispatchedAt >= time && !attempt.isRetry && !attempt.isExcused && (attempt.node == origin || !isOutage)
    case .succeeded: true
    }
  }

  /// Records a failed attempt. After a failure on the next node, the tasks return to the origin if only the origin's
  /// gate can wait for an outage to end, or if the origin received a response more recently than the next node.
  mutating func recordFailure(_ attempt: RequestAttempt, respondedAt: Instant?, at now: Instant) {
    if attempt.node == origin, attempt.isExcused { isOutage = true }
    guard attempt.node != origin, phase == .untried, attempt.dispatchedAt >= since else { return }
    phase = .failedAgain(at: now)
    expiry = now + OutlierLimits.moveDuration
    let originWorkedLast = (originRespondedAt ?? .zero) > (respondedAt ?? .zero)
    if isOutage || (originWorkedLast && !attempt.isExcused) { avoided = attempt.node }
  }

  mutating func recordSuccess(at now: Instant) {
    phase = .succeeded
    expiry = min(expiry, now + OutlierLimits.moveDuration)
  }
}
