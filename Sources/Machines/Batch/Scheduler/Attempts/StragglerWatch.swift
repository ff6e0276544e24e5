import Clockwork
import Messages

/// How long a batch's attempts take, and which of its tasks run twice.
struct StragglerWatch: Sendable {
  /// Microseconds that attempts were on their nodes.
  private var times = Histogram()
  /// By index, the shard with the second copy.
  private(set) var copies: [Int: ShardID] = [:]
  /// Copies that were ever sent.
  private(set) var hedged = 0
  private(set) var isArmed = false
  private var scannedAt: Instant?

  /// How long an attempt may be outstanding before it is a straggler; nil while too few have ended.
  var patience: Duration? {
    guard times.count >= SchedulerLimits.hedgeSamples, let most = times.quantile(0.99) else { return nil }
    return max(SchedulerLimits.hedgeFloor, .microseconds(Int64(most)) * SchedulerLimits.hedgeFactor)
  }

  mutating func record(_ end: AttemptResult) {
    times.record(UInt64(max(0, min((end.startedMilliseconds + end.durationMilliseconds) * 1_000, 1e15))))
  }

  /// - Returns: when to set a timer; nil if one is set.
  mutating func arm(for due: Instant, at now: Instant) -> Instant? {
    guard !isArmed else { return nil }
    isArmed = true
    let earliest = scannedAt.map { $0 + SchedulerLimits.hedgeScanGap } ?? now
    // The timer outlives a batch that ends before it fires.
    return max(min(due, now + SchedulerLimits.longestHedgeWait), earliest)
  }

  mutating func timerFired() { isArmed = false }

  mutating func scanned(at now: Instant) { scannedAt = now }

  mutating func addCopy(of index: Int, in shard: ShardID) {
    copies[index] = shard
    hedged += 1
  }

  mutating func removeCopy(of index: Int) -> ShardID? { copies.removeValue(forKey: index) }
}
