internal import Clockwork
internal import Synchronization

/// The clock of an attempt's timeout. It follows the monotonic clock, but stops during the waits that do not count
/// toward a timeout, such as those for a rate limit.
///
/// Only the attempt's event loop changes the clock, but any thread can read it.
struct AttemptClock: ~Copyable, Sendable {
  /// While the clock runs, the nanoseconds by which it is behind the monotonic clock. While it is stopped, the bitwise
  /// complement of its reading, which is negative. One word lets a reader see both without a lock.
  private let word = Atomic<Int64>(0)
  private let timeoutNanoseconds = Atomic<Int64>(Instant.distantFuture.nanoseconds)

  /// The reading at which the attempt times out. It is `distantFuture` until `startTimeout`.
  var timeout: Instant { Instant(nanoseconds: timeoutNanoseconds.load(ordering: .relaxed)) }

  func startTimeout(_ length: Duration, at now: Instant) {
    timeoutNanoseconds.store((reading(at: now) + length).nanoseconds, ordering: .relaxed)
  }

  func reading(at now: Instant) -> Instant {
    let word = word.load(ordering: .relaxed)
    return Instant(nanoseconds: word < 0 ? ~word : now.nanoseconds - word)
  }

  /// Returns the monotonic time at which the clock shows `reading`, if it runs from `now` on.
  func time(of reading: Instant, at now: Instant) -> Instant {
    reading == .distantFuture ? reading : now + (reading - self.reading(at: now))
  }

  func setStopped(_ isStopped: Bool, at now: Instant) {
    let reading = reading(at: now).nanoseconds
    word.store(isStopped ? ~reading : now.nanoseconds - reading, ordering: .relaxed)
  }
}

/// The deadlines of a child task, besides the attempt's timeout.
struct ChildDeadlines {
  /// A time of the monotonic clock, from `withTimeout`.
  var monotonic = Instant.distantFuture
  /// A reading of the `AttemptClock`, from the timeout of a spawned `TaskDefinition`.
  var attemptClock = Instant.distantFuture

  func earliest(with other: ChildDeadlines?) -> ChildDeadlines {
    guard let other else { return self }
    return ChildDeadlines(
      monotonic: min(monotonic, other.monotonic), attemptClock: min(attemptClock, other.attemptClock))
  }

  /// Returns the monotonic time of the first deadline, if `clock` runs from `now` on.
  func time(on clock: borrowing AttemptClock, at now: Instant) -> Instant {
    min(monotonic, clock.time(of: attemptClock, at: now))
  }
}
