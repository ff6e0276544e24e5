import Clockwork

/// The WebSocket keepalive state machine (RFC 6455, section 5.5.2). It decides when to ping an idle peer and when to
/// disconnect an unresponsive one.
///
/// Any received data proves that the peer is alive, not only a pong. While this side has paused reading, it cannot
/// receive a pong, so it checks only that the peer keeps reading the queued output.
struct KeepAlive {
  enum Verdict: Equatable {
    /// Nothing is due. The caller must call `check` again at this time, and need not call it earlier, even if data is
    /// sent or received in between.
    case wait(until: Instant)
    case ping
    /// The peer sent nothing within the pong timeout.
    case pongTimedOut
    /// The peer read none of the queued output within the write timeout.
    case stalled
  }

  private enum PingState {
    // No ping is outstanding. The time is when the peer last sent data, or when `check` last found reading paused.
    case received(at: Instant)
    case pingSent(at: Instant)
  }

  private let limits: WebSocketConnectionLimits
  private var pingState: PingState
  /// The value of `sentBytes` at the last `check`, and the start of the write timeout. That timeout restarts whenever
  /// `check` finds that `sentBytes` has grown or that the write queue is empty.
  private var writeProgress: (bytes: Int, since: Instant)

  init(_ limits: WebSocketConnectionLimits, at now: Instant) {
    self.limits = limits
    pingState = .received(at: now)
    writeProgress = (0, now)
  }

  mutating func received(at now: Instant) { pingState = .received(at: now) }

  /// Returns the action that is due at `now`.
  ///
  /// - Parameters:
  ///   - sentBytes: the total number of bytes sent on the connection.
  ///   - queuedBytes: the number of bytes waiting to be sent.
  ///   - isReading: false while this side has paused reading.
  mutating func check(at now: Instant, sentBytes: Int, queuedBytes: Int, isReading: Bool) -> Verdict {
    // A peer may read slowly. It is disconnected only if it reads nothing for the whole write timeout.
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
      // The caller does not reschedule its timer when the pong arrives. The wait is therefore at most `pingInterval`,
      // so that the next ping is not late if the pong arrives right away.
      return due > now ? .wait(until: min(due, now + limits.pingInterval, writeDeadline)) : .pongTimedOut
    }
  }
}
