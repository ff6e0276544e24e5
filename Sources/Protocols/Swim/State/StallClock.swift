import Clockwork

/// The clock that the timers of `Swim`, the cluster membership state machine, run on: the time that the I/O shell (the
/// caller of `Swim.handle`) passes in, minus the time during which this process was stalled. It keeps a stalled process
/// from suspecting healthy members.
///
/// If the earliest timer is overdue by more than `tolerance`, the process is assumed to have been suspended or starved
/// of CPU. The acks to its pings may then be unread in its sockets. So the clock advances only to the timer's deadline
/// minus `tolerance`, which gives the process time to read the acks before the timer fires.
///
/// Each deadline is postponed only once. A timer that is late a second time fires, so that a process that is always
/// slow still makes progress.
struct StallClock: Sendable {
  let tolerance: Duration
  private(set) var time = Instant.zero
  /// The total duration of all stalls so far, which is how far this clock lags the shell's clock.
  private var totalStallTime = Duration.zero
  /// The last deadline that was postponed because of a stall.
  private var postponedDeadline: Instant?

  init(tolerance: Duration) { self.tolerance = tolerance }

  /// Advances the clock to the shell's time `now`, minus all stalls. Returns true if this call detected a new stall.
  ///
  /// - Parameter nextTimer: the deadline of the earliest timer, on this clock, or nil if there is no timer.
  mutating func advance(to now: Instant, nextTimer: Instant?) -> Bool {
    let adjusted = now + (.zero - totalStallTime)
    guard let nextTimer, nextTimer != postponedDeadline, adjusted - nextTimer > tolerance else {
      time = max(time, adjusted)
      return false
    }
    postponedDeadline = nextTimer
    time = max(time, nextTimer + (.zero - tolerance))
    totalStallTime = now - time
    return true
  }

  /// Converts a deadline on this clock to the shell's clock.
  func shellTime(of deadline: Instant) -> Instant { deadline + totalStallTime }
}
