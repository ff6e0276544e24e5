package import Clockwork
import Glibc

/// The monotonic clock (`CLOCK_MONOTONIC`), used for deadlines and timeouts.
package enum MonotonicClock {
  package static var now: Instant {
    var time = timespec()
    clock_gettime(CLOCK_MONOTONIC, &time)
    return Instant(nanoseconds: Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec))
  }
}

/// The time since the machine booted (`CLOCK_BOOTTIME`). Unlike `MonotonicClock`, it runs while the machine is
/// suspended.
package enum BootClock {
  package static var now: Instant {
    var time = timespec()
    clock_gettime(CLOCK_BOOTTIME, &time)
    return Instant(nanoseconds: Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec))
  }

  /// Identifies this boot of this machine, also across its containers. Nil if the kernel does not show it.
  package static let id: String? = File.text(at: "/proc/sys/kernel/random/boot_id")
    .split(whereSeparator: \.isWhitespace).first.map(String.init)
}

/// The wall clock (`CLOCK_REALTIME`), used for human-readable timestamps. It may jump, so no timer uses it.
package enum WallClock {
  package static var now: Timestamp {
    var time = timespec()
    clock_gettime(CLOCK_REALTIME, &time)
    return Timestamp(milliseconds: Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000)
  }

  /// The current time in microseconds since the Unix epoch. Use it where the millisecond resolution of `now` is too
  /// coarse.
  package static var microseconds: Int64 {
    var time = timespec()
    clock_gettime(CLOCK_REALTIME, &time)
    return Int64(time.tv_sec) * 1_000_000 + Int64(time.tv_nsec) / 1000
  }

  /// Returns a new UUIDv7 from the current time and the system random number generator.
  package static func newIdentifier() -> UUIDv7 {
    var generator = SystemRandomNumberGenerator()
    return UUIDv7(at: now, using: &generator)
  }
}
