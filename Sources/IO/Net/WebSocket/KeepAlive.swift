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
    case silent
    /// The peer read none of the queued output within the write timeout.
    case stalled
  }

  private enum Sign {
    case heard(at: Instant)
    case asked(at: Instant)
  }

  private let limits: WebSocketConnectionLimits
  private var sign: Sign
  /// The number of bytes sent at the last observed write progress, and the time of that observation.
  private var taken: (bytes: Int, since: Instant)

  init(_ limits: WebSocketConnectionLimits, at now: Instant) {
    self.limits = limits
    sign = .heard(at: now)
    taken = (0, now)
  }

  mutating func heard(at now: Instant) { sign = .heard(at: now) }

  mutating func judge(at now: Instant, sentBytes: Int, queuedBytes: Int, isReading: Bool) -> Verdict {
    // A slow reader is allowed. Only one that has made no progress is disconnected.
    if queuedBytes == 0 || sentBytes != taken.bytes { taken = (sentBytes, now) }
    let stallEnds = taken.since + limits.writeTimeout
    if stallEnds <= now { return .stalled }
    if !isReading { sign = .heard(at: now) }
    switch sign {
    case .heard(let time):
      let due = time + limits.pingInterval
      if due > now { return .wait(until: min(due, stallEnds)) }
      sign = .asked(at: now)
      return .ping
    case .asked(let time):
      let due = time + limits.pongTimeout
      // A pong does not reschedule the timer, so check again no later than the next ping could be due.
      return due > now ? .wait(until: min(due, now + limits.pingInterval, stallEnds)) : .silent
    }
  }
}
