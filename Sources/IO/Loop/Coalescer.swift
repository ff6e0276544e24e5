package import Clockwork

/// Decides how long output may wait for more, so that a steady trickle costs one flush per interval.
package struct CoalescingRule {
  /// Output waits for at most this fraction of the time that its work has taken. A caller who sends new work only when
  /// it has a result loses no more throughput than that.
  private static let ageDivisor = 16
  /// The resolution of the loop's timers.
  private static let shortestWait = Duration.milliseconds(1)

  private let interval: Duration
  private var lastFlush: Instant?

  package init(interval: Duration) { self.interval = interval }

  /// - Parameter start: when the work arrived that produced the output.
  /// - Returns: nil if it is due now, as it is after a quiet interval.
  package func deadline(forWorkSince start: Instant, at now: Instant) -> Instant? {
    guard let lastFlush else { return nil }
    let share = Instant(nanoseconds: now.nanoseconds + (now.nanoseconds - start.nanoseconds) / Int64(Self.ageDivisor))
    let deadline = min(lastFlush + interval, share)
    return deadline - now < Self.shortestWait ? nil : deadline
  }

  package mutating func flushed(at now: Instant) { lastFlush = now }
}

/// Runs the flushes of several writers on one timer, by a `CoalescingRule`.
///
/// Guarded by: the loop's thread.
package final class Coalescer {
  private let loop: EventLoop
  private var rule: CoalescingRule
  private var flushes: [ObjectIdentifier: () -> Void] = [:]
  private var due: (at: Instant, timer: LoopTimer)?

  package init(interval: Duration, on loop: EventLoop) {
    (rule, self.loop) = (CoalescingRule(interval: interval), loop)
  }

  /// Calls `flush` later, once for each writer.
  ///
  /// - Returns: false if the output is due now: the caller flushes it.
  package func postpone(for writer: AnyObject, workSince start: Instant, flush: @escaping () -> Void) -> Bool {
    guard let deadline = rule.deadline(forWorkSince: start, at: loop.now) else {
      rule.flushed(at: loop.now)
      return false
    }
    flushes[ObjectIdentifier(writer)] = flush
    if let due, due.at <= deadline { return true }
    due?.timer.cancel()
    due = (deadline, loop.schedule(at: deadline) { [weak self] in self?.flushAll() })
    return true
  }

  private func flushAll() {
    due = nil
    rule.flushed(at: loop.now)
    for flush in exchange(&flushes, with: [:]).values { flush() }
  }
}
