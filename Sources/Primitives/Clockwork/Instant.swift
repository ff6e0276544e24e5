/// A point in time on a monotonic clock. The origin is arbitrary, so only differences are meaningful.
///
/// The project's state machines never read a clock; their callers pass the current `Instant` as a `now` parameter. The
/// event loop gets that value from `CLOCK_MONOTONIC`, and a simulator uses its virtual time.
@usableFromInline package struct Instant: Comparable, Hashable, Sendable {
  @usableFromInline package var nanoseconds: Int64

  @inlinable package init(nanoseconds: Int64) { self.nanoseconds = nanoseconds }

  @inlinable package static var zero: Instant { Instant(nanoseconds: 0) }
  /// The latest possible instant, used as a deadline that never expires.
  @inlinable package static var distantFuture: Instant { Instant(nanoseconds: .max) }

  @inlinable package static func == (left: Instant, right: Instant) -> Bool { left.nanoseconds == right.nanoseconds }
  @inlinable package static func < (left: Instant, right: Instant) -> Bool { left.nanoseconds < right.nanoseconds }

  /// Adds a duration, saturating at `distantFuture` so that an infinite deadline stays infinite.
  package static func + (left: Instant, right: Duration) -> Instant {
    let (sum, overflow) = left.nanoseconds.addingReportingOverflow(right.inNanoseconds)
    return overflow ? .distantFuture : Instant(nanoseconds: sum)
  }

  package static func - (left: Instant, right: Instant) -> Duration {
    .nanoseconds(left.nanoseconds &- right.nanoseconds)
  }

  package static func += (left: inout Instant, right: Duration) { left = left + right }
}

extension Duration {
  /// The duration in whole nanoseconds, rounded toward zero and clamped to the range of `Int64` (about ±292 years).
  @usableFromInline
  package var inNanoseconds: Int64 {
    // Fast path: below about 9 seconds the attoseconds fit in 64 bits, which avoids a 128-bit division.
    if let narrowAttoseconds = Int64(exactly: attoseconds) { return narrowAttoseconds / 1_000_000_000 }
    return Int64(clamping: attoseconds / 1_000_000_000)
  }

  package var inSeconds: Double { Double(inNanoseconds) / 1e9 }
  package var inMilliseconds: Double { Double(inNanoseconds) / 1e6 }

  /// Creates a duration from a user-supplied number of seconds. Negative values and NaN become zero. Values of 9e9 or
  /// more become `Int64.max` nanoseconds (about 292 years).
  package init(secondsClamped seconds: Double) {
    guard seconds > 0 else {
      self = .zero
      return
    }
    self = seconds < 9e9 ? .nanoseconds(Int64(seconds * 1e9)) : .nanoseconds(Int64.max)
  }
}
