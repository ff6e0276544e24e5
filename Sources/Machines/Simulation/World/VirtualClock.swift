import Clockwork

/// A simulated process's monotonic clock, which may run faster or slower than world time (the simulation's true time).
struct VirtualClock {
  /// The drift since `base`, in parts per million. Positive if the clock runs fast.
  private var driftPPM: Int64 = 0
  /// The world time at which the clock started or `driftPPM` last changed.
  private var base = Instant.zero
  private var readingAtBase = Instant.zero

  init() {}

  /// Creates the clock of a process that restarts on the same machine. It keeps the reading and drift of `old`.
  init(startedAt now: Instant, keeping old: VirtualClock) {
    driftPPM = old.driftPPM
    base = now
    readingAtBase = old.reading(at: now)
  }

  mutating func setDrift(millionths: Int64, at now: Instant) {
    readingAtBase = reading(at: now)
    base = now
    driftPPM = millionths
  }

  /// Returns the clock's reading at world time `now`.
  func reading(at now: Instant) -> Instant {
    guard driftPPM != 0 else { return readingAtBase + (now - base) }
    let passed = (now - base).inNanoseconds
    return readingAtBase + .nanoseconds(passed + scaled(passed, by: driftPPM, over: 1_000_000))
  }

  /// Returns the world time at which this clock reads `time`, rounded up. Rounding down would fire a timer too early,
  /// and the process would set the same timer again in an endless loop.
  func worldTime(of time: Instant) -> Instant {
    guard driftPPM != 0 else { return base + (time - readingAtBase) }
    let clockNanoseconds = (time - readingAtBase).inNanoseconds
    // Inverts the drift formula. The loop then corrects the rounding error.
    var estimate =
      base + .nanoseconds(clockNanoseconds - scaled(clockNanoseconds, by: driftPPM, over: 1_000_000 + driftPPM))
    while reading(at: estimate) < time { estimate += .nanoseconds(1) }
    return estimate
  }

  /// Computes `number * factor / divisor` in two parts, because the full product can overflow 64 bits.
  private func scaled(_ number: Int64, by factor: Int64, over divisor: Int64) -> Int64 {
    number / divisor * factor + number % divisor * factor / divisor
  }
}
