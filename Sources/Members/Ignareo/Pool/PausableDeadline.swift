internal import Clockwork
internal import Synchronization

/// The time at which an attempt times out. While the deadline is paused, it moves with the clock.
///
/// Only the attempt's event loop changes the deadline, but any thread can read it.
struct PausableDeadline: ~Copyable, Sendable {
  /// The deadline in nanoseconds. During a pause, this is instead the bitwise complement of the remaining nanoseconds,
  /// which is negative. One word lets a reader see both the state and the time without a lock.
  private let word = Atomic<Int64>(Instant.distantFuture.nanoseconds)

  /// Returns the deadline as it is at `now`.
  func value(at now: Instant) -> Instant {
    let word = word.load(ordering: .relaxed)
    return word < 0 ? now + .nanoseconds(~word) : Instant(nanoseconds: word)
  }

  /// Sets the deadline, which is paused if it was paused before.
  func set(_ deadline: Instant, at now: Instant) { store(deadline, isPaused: word.load(ordering: .relaxed) < 0, now) }

  func setPaused(_ isPaused: Bool, at now: Instant) { store(value(at: now), isPaused: isPaused, now) }

  private func store(_ deadline: Instant, isPaused: Bool, _ now: Instant) {
    let nanoseconds = max(0, deadline.nanoseconds)
    // The absence of a deadline must survive a pause, so its remaining time is the largest possible.
    let remaining = deadline == .distantFuture ? nanoseconds : max(0, nanoseconds - now.nanoseconds)
    word.store(isPaused ? ~remaining : nanoseconds, ordering: .relaxed)
  }
}
