import Clockwork

/// The clock that the `Swim` timers run on: the time that the I/O shell (the caller of `Swim.handle`) passes in, minus
/// the time during which this process was stalled.
///
/// If the earliest timer is overdue by more than `tolerance`, the process was suspended or starved of CPU, and the acks
/// that it waited for may be unread in its sockets. The clock then advances only to `tolerance` before that timer's
/// deadline, which gives the process time to read them before the timer fires. Each deadline is postponed only once: a
/// timer that is late again fires, so that a process that is always slow still makes progress.
struct StallClock: Sendable {
  let tolerance: Duration
  private(set) var time = Instant.zero
  /// The total stall time left out so far.
  private var totalStallTime = Duration.zero
  /// The last deadline that was postponed because of a stall.
  private var postponedDeadline: Instant?

  init(tolerance: Duration) { self.tolerance = tolerance }

  /// Advances the clock to the shell's time `now`, less any stalls. Returns true if it detected a new stall.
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
