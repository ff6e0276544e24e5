import Clockwork
import Loop

/// Converts monotonic instants to wall-clock time. An instant always gives the same millisecond, unless the system
/// clock was set in between.
struct WallClockConverter {
  /// The largest change in the offset between the two clocks, in milliseconds, that is ignored as jitter from reading
  /// them one after the other. A larger change means that the system clock was set.
  private static let toleranceMilliseconds: Int64 = 500

  /// The wall-clock time of the monotonic clock's zero, in milliseconds.
  private var epochOffset: Int64?

  mutating func time(of instant: Instant, now: Instant, wall: Timestamp = WallClock.now) -> Timestamp {
    let measured = wall.milliseconds - now.nanoseconds / 1_000_000
    let offset = epochOffset.flatMap { abs($0 - measured) <= Self.toleranceMilliseconds ? $0 : nil } ?? measured
    epochOffset = offset
    return Timestamp(milliseconds: offset + instant.nanoseconds / 1_000_000)
  }
}
