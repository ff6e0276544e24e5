import Clockwork
import Messages

/// Per-batch state for hedging, which starts a second copy of a straggler (an unusually slow task) on another node. It
/// tracks how long the batch's attempts take, and which tasks have a second copy.
struct StragglerWatch: Sendable {
  /// The times that attempts spent on their nodes, in microseconds.
  private var times = Histogram()
  /// The shard that runs each task's second copy, by task index.
  private(set) var copies: [Int: ShardID] = [:]
  /// The total number of copies sent.
  private(set) var totalCopies = 0
  /// Whether a timer is set for the next scan for stragglers.
  private(set) var isArmed = false
  private var scannedAt: Instant?

  /// How long an attempt may be outstanding before it is a straggler; nil until enough attempts have completed.
  var hedgeDelay: Duration? {
    guard times.count >= SchedulerLimits.minHedgeSamples, let p99 = times.quantile(0.99) else { return nil }
    return max(SchedulerLimits.minHedgeDelay, .microseconds(Int64(p99)) * SchedulerLimits.hedgeFactor)
  }

  mutating func record(_ result: AttemptResult) {
    // The clamp keeps an absurd time from a node from overflowing the conversion.
    times.record(UInt64(max(0, min((result.startedMilliseconds + result.durationMilliseconds) * 1_000, 1e15))))
  }

  /// - Returns: the time for which the caller must set a timer; nil if a timer is already set.
  mutating func arm(for due: Instant, at now: Instant) -> Instant? {
    guard !isArmed else { return nil }
    isArmed = true
    let earliest = scannedAt.map { $0 + SchedulerLimits.minHedgeScanInterval } ?? now
    // Cap the delay, because the timer cannot be canceled and stays queued even after the batch has ended.
    return max(min(due, now + SchedulerLimits.maxHedgeTimerDelay), earliest)
  }

  mutating func timerFired() { isArmed = false }

  mutating func scanned(at now: Instant) { scannedAt = now }

  mutating func addCopy(of index: Int, in shard: ShardID) {
    copies[index] = shard
    totalCopies += 1
  }

  mutating func removeCopy(of index: Int) -> ShardID? { copies.removeValue(forKey: index) }
}
