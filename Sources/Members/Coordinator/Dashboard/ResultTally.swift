import Batch
import Clockwork
import Net

/// Statistics about the results of all batches, mostly over the last five minutes. They are updated as results arrive,
/// so that showing the cluster's status requires no journal reads.
struct ResultTally {
  private static let maxFailedBatches = 1_000

  private var meter: RateMeter
  /// Result counts in five-second slots: 60 for the last five minutes, plus the current slot.
  private var results = RecentSlots(61, of: 0)
  /// The task counts of ended batches, in five-second slots.
  private var ended = RecentSlots(60, of: TaskCounts())
  /// The most recent batches that ended with failures, oldest first.
  private var failedBatches = FIFO<(batch: BatchLabel, counts: TaskCounts, at: Instant)>()
  private var failures = FailureRates()
  private var retries = FailureRates()
  /// The totals since this coordinator started.
  private(set) var counts = TaskCounts()
  var total: Int { counts.total }
  /// The time from each task's acceptance to the start of its last attempt.
  private(set) var waits = DurationHistogram()

  init(since: Instant) { meter = RateMeter(since: since) }

  /// Counts results that have just become visible to clients.
  mutating func count(_ more: TaskCounts, at now: Instant) {
    let number = more.total
    counts.add(more)
    meter.count(number, at: now)
    results.update(at: now) { $0 += number }
  }

  /// Records that a batch has ended with these final counts.
  mutating func recordEnd(of batch: BatchLabel, _ counts: TaskCounts, at now: Instant) {
    ended.update(at: now) { $0.add(counts) }
    if counts.failures > 0 { failedBatches.append((batch, counts, now)) }
    if failedBatches.count > Self.maxFailedBatches { _ = failedBatches.popFirst() }
  }

  /// Records a task that has failed for good.
  mutating func recordFailure(_ source: ErrorSource, of batch: BatchLabel? = nil, at now: Instant) {
    failures.record(source, of: batch, at: now)
  }

  /// Records a failed attempt that will be retried.
  mutating func recordRetry(_ source: ErrorSource, of batch: BatchLabel, at now: Instant) {
    retries.record(source, of: batch, at: now)
  }

  /// Records how long each of these tasks waited for its last attempt.
  mutating func recordWaits(of ends: [TaskEnd]) {
    for end in ends where end.attempts > 0 {
      // Convert to nanoseconds, and clamp the value so that it fits in an `Int64`.
      waits.record(.nanoseconds(Int64(max(0, min(end.queuedMilliseconds * 1e6, 1e18)))))
    }
  }

  // MARK: Queries

  /// The recent number of results per second.
  func rate(at now: Instant) -> Double {
    var meter = meter
    return meter.rate(at: now)
  }

  /// Results per second in each five-second slot of the last five minutes, oldest first.
  func rates(at now: Instant) -> [Double] {
    results.list(at: now).dropLast().map { Double($0) / results.length.inSeconds }
  }

  /// Tasks of batches that ended within the last five minutes.
  func recentlyEnded(at now: Instant) -> TaskCounts {
    ended.list(at: now).reduce(into: TaskCounts()) { $0.add($1) }
  }

  /// The batches that ended with failures within the last five minutes.
  func recentlyFailed(at now: Instant) -> [(batch: BatchLabel, counts: TaskCounts)] {
    failedBatches.filter { now - $0.at < .seconds(300) }.map { ($0.batch, $0.counts) }
  }

  /// The error sources (code, host and HTTP status) that account for more than 1% of the last minute's results.
  func frequentFailures(at now: Instant) -> [FailureRates.Rate] {
    failures.sources(moreFrequentThan: resultsOfLastMinute(at: now) / 100, at: now)
  }

  /// Causes of more than one retry per ten results. Fewer retries are routine.
  func frequentRetries(at now: Instant) -> [FailureRates.Rate] {
    retries.sources(moreFrequentThan: resultsOfLastMinute(at: now) / 10, at: now)
  }

  private func resultsOfLastMinute(at now: Instant) -> Int { results.list(at: now).suffix(12).reduce(0, +) }
}
