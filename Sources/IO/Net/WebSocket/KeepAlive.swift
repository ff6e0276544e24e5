import Clockwork

/// The WebSocket keepalive state machine (RFC 6455, section 5.5.2). It decides when to ping an idle peer and when to
/// disconnect an unresponsive one.
///
/// Any received data proves that the peer is alive, not only a pong. While reading is paused nothing can be received,
/// so only the peer's progress in reading queued output is checked.
struct KeepAlive {
  enum Verdict: Equatable {
    /// No action is needed before this time, whatever happens meanwhile.
    case wait(until: Instant)
    case ping
    /// The peer sent nothing within the pong timeout.
    case pongTimedOut
    /// The peer read none of the queued output within the write timeout.
    case stalled
  }

  private enum PingState {
    case received(at: Instant)
    case pingSent(at: Instant)
  }

  private let limits: WebSocketConnectionLimits
  private var pingState: PingState
  /// The number of bytes sent at the last observed write progress, and the time of that observation.
  private var writeProgress: (bytes: Int, since: Instant)

  init(_ limits: WebSocketConnectionLimits, at now: Instant) {
    self.limits = limits
    pingState = .received(at: now)
    writeProgress = (0, now)
  }

  mutating func received(at now: Instant) { pingState = .received(at: now) }

  mutating func check(at now: Instant, sentBytes: Int, queuedBytes: Int, isReading: Bool) -> Verdict {
    // A slow reader is allowed. Only one that has made no progress is disconnected.
    if queuedBytes == 0 || sentBytes != writeProgress.bytes { writeProgress = (sentBytes, now) }
    let writeDeadline = writeProgress.since + limits.writeTimeout
    if writeDeadline <= now { return .stalled }
    if !isReading { pingState = .received(at: now) }
    switch pingState {
    case .received(let time):
      let due = time + limits.pingInterval
      if due > now { return .wait(until: min(due, writeDeadline)) }
      pingState = .pingSent(at: now)
      return .ping
    case .pingSent(let time):
      let due = time + limits.pongTimeout
      // A pong does not reschedule the timer, so check again no later than the next ping could be due.
      return due > now ? .wait(until: min(due, now + limits.pingInterval, writeDeadline)) : .pongTimedOut
    }
  }
}
