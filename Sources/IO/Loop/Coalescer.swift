package import Clockwork

/// A write coalescing policy: decides how long output may be buffered, so that a steady trickle of small writes costs
/// one flush per interval.
package struct CoalescingPolicy {
  /// Output is delayed by at most 1/`ageDivisor` of the time that it took to produce. This bounds the cost for a client
  /// that waits for each result before it sends more work: it loses at most that fraction of its throughput.
  private static let ageDivisor = 16
  /// The shortest delay that is worth a timer: the resolution of the event loop's timers.
  private static let minDelay = Duration.milliseconds(1)

  private let interval: Duration
  private var lastFlush: Instant?

  package init(interval: Duration) { self.interval = interval }

  /// Returns the time by which the output must be flushed.
  ///
  /// - Parameter start: the arrival time of the work that produced the output.
  /// - Returns: nil if the output should be flushed now, as is the case after an idle interval.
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
  private var scheduledFlush: (at: Instant, timer: LoopTimer)?

  package init(interval: Duration, on loop: EventLoop) {
    policy = CoalescingPolicy(interval: interval)
    self.loop = loop
  }

  /// Schedules `flush`, replacing any flush that is pending for the same writer.
  ///
  /// - Parameter start: the arrival time of the work that produced the output.
  /// - Returns: false if the output is due now. Nothing is scheduled, and the caller must flush the output itself.
  package func postpone(for writer: AnyObject, workSince start: Instant, flush: @escaping () -> Void) -> Bool {
    guard let deadline = policy.deadline(forWorkSince: start, at: loop.now) else {
      policy.recordFlush(at: loop.now)
      return false
    }
    pendingFlushes[ObjectIdentifier(writer)] = flush
    if let scheduledFlush, scheduledFlush.at <= deadline { return true }
    scheduledFlush?.timer.cancel()
    scheduledFlush = (deadline, loop.schedule(at: deadline) { [weak self] in self?.flushAll() })
    return true
  }

  private func flushAll() {
    scheduledFlush = nil
    policy.recordFlush(at: loop.now)
    for flush in exchange(&pendingFlushes, with: [:]).values { flush() }
  }
}
