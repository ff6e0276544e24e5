import Clockwork

/// One rate limit, by the generic cell rate algorithm (ITU-T I.371).
///
/// It stores the scheduled time of the last start instead of the next one, so a changed rate applies at once.
struct Pace: Sendable {
  private(set) var last: Instant?

  func due(at rate: Double) -> Instant {
    last.map { Instant(nanoseconds: $0.nanoseconds + Int64(1e9 / rate)) } ?? .zero
  }

  /// A late start is charged as if it had been on time, within the tolerance, so late timers lose no throughput.
  ///
  /// - Parameter earliest: the start is not backdated beyond this, so idle time earns no burst.
  mutating func charge(_ rate: Double, earliest: Instant, at now: Instant) {
    let backdated = Instant(nanoseconds: now.nanoseconds - Self.toleranceNanoseconds(rate))
    last = max(due(at: rate), backdated, earliest)
  }

  mutating func advance(to moment: Instant) { last = max(last ?? moment, moment) }

  /// How far a late start may be backdated. Up to 20/s, this is at most half an interval. The other half is left for
  /// delays after the rate limiter, so that no second gets more than one extra request. It never exceeds 100 ms, which
  /// is 1% of ten seconds.
  static func toleranceNanoseconds(_ rate: Double) -> Int64 { Int64(min(1e8, max(5e8 / rate, rate * 1.25e6))) }

  /// Rounds up to a grid well inside the tolerance, so one wakeup serves many starts and many keys.
  static func wakeup(for due: Instant, rate: Double) -> Instant {
    due.roundedUp(toNanoseconds: toleranceNanoseconds(rate) >= 75_000_000 ? 25_000_000 : 5_000_000)
  }
}

extension Instant {
  func roundedUp(toNanoseconds grid: Int64) -> Instant {
    nanoseconds > .max - grid ? self : Instant(nanoseconds: (nanoseconds + grid - 1) / grid * grid)
  }
}
