package import Clockwork

/// A write coalescing policy: decides how long output may be buffered, so that many small writes share one flush.
/// Output is never delayed beyond `interval` after the previous flush.
package struct CoalescingPolicy {
  /// Limits the delay to 1/`ageDivisor` of the time that the output took to produce. A client that waits for each
  /// result before it sends more work therefore loses at most that fraction of its throughput.
  private static let ageDivisor = 16
  /// The shortest delay that is worth a timer: the resolution of the event loop's timers.
  private static let minDelay = Duration.milliseconds(1)

  private let interval: Duration
  private var lastFlush: Instant?

  package init(interval: Duration) { self.interval = interval }

  /// Returns the time by which the output must be flushed.
  ///
  /// - Parameter start: the arrival time of the work that produced the output.
  /// - Returns: nil if the output should be flushed now, for example because `interval` has passed since the last
  ///   flush.
  package func deadline(forWorkSince start: Instant, at now: Instant) -> Instant? {
    guard let lastFlush else { return nil }
    let proportionalDeadline = Instant(
      nanoseconds: now.nanoseconds + (now.nanoseconds - start.nanoseconds) / Int64(Self.ageDivisor))
    let deadline = min(lastFlush + interval, proportionalDeadline)
    return deadline - now < Self.minDelay ? nil : deadline
  }

  package mutating func recordFlush(at now: Instant) { lastFlush = now }
}

/// Coalesces the flushes of several writers onto one timer, according to a `CoalescingPolicy`.
///
/// Guarded by: the event loop's thread.
package final class Coalescer {
  private let loop: EventLoop
  private var policy: CoalescingPolicy
  private var pendingFlushes: [ObjectIdentifier: () -> Void] = [:]
  private var flushTimer: (at: Instant, timer: LoopTimer)?

  package init(interval: Duration, on loop: EventLoop) {
    policy = CoalescingPolicy(interval: interval)
    self.loop = loop
  }

  /// Postpones `flush` if the policy allows a delay. It replaces any pending flush of the same writer. All pending
  /// flushes run together, at the earliest of their deadlines.
  ///
  /// - Parameter start: the arrival time of the work that produced the output.
  /// - Returns: true if `flush` was postponed. If false, `flush` will not be called, and the caller must flush now.
  package func postpone(for writer: AnyObject, workSince start: Instant, flush: @escaping () -> Void) -> Bool {
    guard let deadline = policy.deadline(forWorkSince: start, at: loop.now) else {
      policy.recordFlush(at: loop.now)
      return false
    }
    pendingFlushes[ObjectIdentifier(writer)] = flush
    if let flushTimer, flushTimer.at <= deadline { return true }
    flushTimer?.timer.cancel()
    flushTimer = (deadline, loop.schedule(at: deadline) { [weak self] in self?.flushAll() })
    return true
  }

  private func flushAll() {
    flushTimer = nil
    policy.recordFlush(at: loop.now)
    for flush in exchange(&pendingFlushes, with: [:]).values { flush() }
  }
}
