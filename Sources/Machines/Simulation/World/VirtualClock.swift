import Clockwork

/// A simulated process's monotonic clock, which may run faster or slower than world time (the simulation's true time).
struct VirtualClock {
  /// The drift since `base`, in parts per million. Positive if the clock runs fast.
  private var gain: Int64 = 0
  /// The world time at which the clock started or `gain` last changed.
  private var base = Instant.zero
  private var shownAtBase = Instant.zero

  init() {}

  /// Creates the clock of a process that restarts on the same machine. It keeps the reading and drift of `old`.
  init(startedAt now: Instant, keeping old: VirtualClock) {
    gain = old.gain
    base = now
    shownAtBase = old.shown(at: now)
  }

  mutating func setGain(millionths: Int64, at now: Instant) {
    shownAtBase = shown(at: now)
    base = now
    gain = millionths
  }

  /// Returns the clock's reading at world time `now`.
  func shown(at now: Instant) -> Instant {
    guard gain != 0 else { return shownAtBase + (now - base) }
    let passed = (now - base).inNanoseconds
    return shownAtBase + .nanoseconds(passed + scaled(passed, by: gain, over: 1_000_000))
  }

  /// Returns the world time at which this clock reads `time`, rounded up. Rounding down would fire a timer too early,
  /// and the process would set the same timer again in an endless loop.
  func worldTime(of time: Instant) -> Instant {
    guard gain != 0 else { return base + (time - shownAtBase) }
    let wanted = (time - shownAtBase).inNanoseconds
    // Inverts the drift formula. The loop then corrects the rounding error.
    var found = base + .nanoseconds(wanted - scaled(wanted, by: gain, over: 1_000_000 + gain))
    while shown(at: found) < time { found += .nanoseconds(1) }
    return found
  }

  /// Computes `number * factor / divisor` in two parts, because the full product can overflow 64 bits.
  private func scaled(_ number: Int64, by factor: Int64, over divisor: Int64) -> Int64 {
    number / divisor * factor + number % divisor * factor / divisor
  }
}
