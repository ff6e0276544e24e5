import Clockwork
import Loop

/// Converts monotonic instants to wall-clock time. It caches the offset between the two clocks, so converting the same
/// instant twice gives the same result, unless the system clock was set in between. `Membership` uses it to report when
/// each cluster member's state began.
struct WallClockConverter {
  /// The largest change in the offset between the two clocks that is ignored. The measured offset jitters because the
  /// clocks cannot be read at the same moment. A larger change means that the system clock was set.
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
