import Clockwork

/// One rate limit, by the generic cell rate algorithm (GCRA, ITU-T I.371). It schedules starts (tasks or requests that
/// it lets through) one interval of `1 / rate` seconds apart.
///
/// It stores the scheduled time of the last start instead of the next one, so a changed rate applies at once.
struct Pace: Sendable {
  private(set) var last: Instant?

  /// The earliest time for the next start at this rate per second, or `.zero` if nothing has started yet.
  func due(at rate: Double) -> Instant {
    last.map { Instant(nanoseconds: $0.nanoseconds + Int64(1e9 / rate)) } ?? .zero
  }

  /// Records a start. A late start is recorded as if it had been on time, within the tolerance, so late timers lose no
  /// throughput.
  ///
  /// - Parameter earliest: the start is not backdated beyond this, so idle time earns no burst.
  mutating func charge(_ rate: Double, earliest: Instant, at now: Instant) {
    let backdated = Instant(nanoseconds: now.nanoseconds - Self.toleranceNanoseconds(rate))
    last = max(due(at: rate), backdated, earliest)
  }

  /// Records a start at `moment` without a rate, unless a later one is already recorded.
  mutating func advance(to moment: Instant) { last = max(last ?? moment, moment) }

  /// How far a late start may be backdated.
  ///
  /// - Up to 20 starts per second, it is half an interval (`5e8 / rate`). The other half is left for delays after the
  ///   rate limiter, so that no second gets more than one extra request.
  /// - Above that, it grows with the rate (`rate * 1.25e6`), from 25 ms at 20 per second, where both terms are equal.
  /// - It never exceeds 100 ms (`1e8`), which is 1% of ten seconds.
  static func toleranceNanoseconds(_ rate: Double) -> Int64 { Int64(min(1e8, max(5e8 / rate, rate * 1.25e6))) }

  /// Returns when to set the timer for a start. The time is rounded up to a multiple of 25 ms or 5 ms, well inside the
  /// tolerance, so that one wakeup serves many starts and many rate limits.
  static func wakeup(for due: Instant, rate: Double) -> Instant {
    due.roundedUp(toNanoseconds: toleranceNanoseconds(rate) >= 75_000_000 ? 25_000_000 : 5_000_000)
  }
}

extension Instant {
  func roundedUp(toNanoseconds grid: Int64) -> Instant {
    nanoseconds > .max - grid ? self : Instant(nanoseconds: (nanoseconds + grid - 1) / grid * grid)
  }
}
