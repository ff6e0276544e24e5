import Clockwork
import Loop

/// Converts monotonic instants to wall-clock time. An instant always gives the same millisecond, unless the system
/// clock was set in between.
struct SteadyCalendar {
  /// In milliseconds. Jitter between reading the two clocks is smaller; a larger difference means that the clock was
  /// set.
  private static let tolerance: Int64 = 500

  /// The wall-clock time of the monotonic clock's zero, in milliseconds.
  private var zero: Int64?

  mutating func time(of moment: Instant, now: Instant, wall: Timestamp = WallClock.now) -> Timestamp {
    let seen = wall.milliseconds - now.nanoseconds / 1_000_000
    let kept = zero.flatMap { abs($0 - seen) <= Self.tolerance ? $0 : nil } ?? seen
    zero = kept
    return Timestamp(milliseconds: kept + moment.nanoseconds / 1_000_000)
  }
}
