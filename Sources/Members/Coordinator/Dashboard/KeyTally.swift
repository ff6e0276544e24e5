import Batch
import Clockwork
import Messages

/// Recent latency and failure statistics for each rate limit key, across all batches, updated whenever an attempt ends.
/// A task's key is a custom string, or else its host. Time is divided into ten-second intervals, which are called
/// columns because each is one column of the dashboard's charts.
struct KeyTally {
  /// The maximum number of tracked keys. Each takes about 1.5 KB. Attempts with other keys are not counted.
  private static let maxKeys = 4_096
  /// The minimum time between two evictions, each of which scans all keys.
  private static let minSweepInterval: Duration = .seconds(5)

  private var rows: [TaskKey: Row] = [:]
  /// The time of the latest eviction.
  private var sweptAt = Instant.zero

  /// The statistics of one key.
  struct Row {
    /// The batch and the index of the task whose attempt ended most recently. That task is a sample for the key.
    fileprivate(set) var batch: UUIDv7
    fileprivate(set) var sampleIndex: Int
    fileprivate let createdAt: Instant
    /// The number of the current ten-second column.
    fileprivate var column: Int
    /// Latency histograms of the current half minute and of the previous one.
    fileprivate var currentTimes = CoarseHistogram()
    fileprivate var previousTimes = CoarseHistogram()
    /// A ring buffer indexed by column. Each element counts all failures, 429 responses and 503 responses. The buffer
    /// is empty until the first failure.
    fileprivate var failures: [SIMD4<UInt32>] = []
  }

  // MARK: Recording

  /// Records the last attempt of each task that has ended. Tasks that have no key or were never attempted are skipped.
  mutating func record(_ ends: [TaskEnd], at now: Instant) {
    for end in ends {
      guard let key = end.target.effectiveKey, end.node != nil, end.attempts > 0 else { continue }
      let bucket = CoarseHistogram.bucket(ofFine: Histogram.bucket(of: end.durationMicroseconds))
      record(inBucket: bucket, at: key, by: end.index, of: end.batch, now)
    }
  }

  /// Records a failed attempt that will be retried.
  mutating func record(_ failed: FailedAttempt, _ source: ErrorSource) {
    // An attempt that was lost with its node is no evidence about the host.
    guard let key = failed.target.effectiveKey, source.code != "lost" else { return }
    let bucket = CoarseHistogram.bucket(of: failed.endedAt - failed.startedAt)
    record(inBucket: bucket, at: key, by: failed.index, of: failed.batch, failed.endedAt)
    recordFailure(at: key, status: source.httpStatus, failed.endedAt)
  }

  /// Counts a failure for an attempt whose duration has already been recorded.
  mutating func recordFailure(at key: TaskKey, status: Int?, _ now: Instant) {
    rows[key]?.recordFailure(status, inColumn: HostTimes.column(at: now))
  }

  /// The median duration in seconds of recent attempts with the key; nil if there are none.
  func medianDuration(of key: TaskKey, at now: Instant) -> Double? {
    self[key]?.recentStatistics(at: now).times.quantile(0.5).map { $0 / 1_000 }
  }

  private mutating func record(
    inBucket bucket: Int, at key: TaskKey, by index: Int, of batch: UUIDv7, _ now: Instant
  ) {
    let column = HostTimes.column(at: now)
    if let position = rows.index(forKey: key) {
      return rows.values[position].record(inBucket: bucket, inColumn: column, by: index, of: batch)
    }
    guard evictIfFull(at: now) else { return }
    var row = Row(batch: batch, sampleIndex: index, createdAt: now, column: column)
    row.record(inBucket: bucket, inColumn: column, by: index, of: batch)
    rows[key] = row
  }

  /// Returns whether another key can be tracked, and evicts keys if the table is full (every task of a large batch may
  /// have a different host). Eviction retains only recently active keys, the busiest first, up to half the capacity.
  private mutating func evictIfFull(at now: Instant) -> Bool {
    guard rows.count >= Self.maxKeys else { return true }
    guard now - sweptAt >= Self.minSweepInterval else { return false }
    sweptAt = now
    let counts = rows.mapValues { $0.recentStatistics(at: now).times.count }
    let retained = counts.filter { $0.value > 0 }.sorted { $0.value > $1.value }.prefix(Self.maxKeys / 2).map(\.key)
    rows = Dictionary(uniqueKeysWithValues: retained.compactMap { key in rows[key].map { (key, $0) } })
    return true
  }

  // MARK: Queries

  subscript(key: TaskKey) -> Row? { rows[key] }

  /// The keys that had an attempt in the current or the previous half minute.
  func keys(at now: Instant) -> some Sequence<TaskKey> {
    rows.lazy.filter { $0.value.isRecent(at: now) }.map(\.key)
  }
}

/// The statistics of one host or key over roughly the last minute.
struct RecentHostStatistics {
  fileprivate(set) var times = CoarseHistogram()
  fileprivate(set) var failures = 0
  /// The numbers of 429 and 503 responses, with which a host signals overload.
  fileprivate(set) var tooManyRequests = 0
  fileprivate(set) var unavailable = 0
  /// The length of the period that `times` covers.
  fileprivate(set) var span: Duration = .zero

  /// Attempts per second.
  var rate: Double { Double(times.count) / max(1, span.inSeconds) }
}

extension KeyTally.Row {
  /// The size of the `failures` ring buffer.
  private static let retainedColumns = 8

  fileprivate mutating func record(inBucket bucket: Int, inColumn column: Int, by index: Int, of batch: UUIDv7) {
    advance(to: column)
    self.batch = batch
    sampleIndex = index
    currentTimes.record(inBucket: bucket)
  }

  fileprivate mutating func recordFailure(_ status: Int?, inColumn column: Int) {
    advance(to: column)
    if failures.isEmpty { failures = Array(repeating: .zero, count: Self.retainedColumns) }
    failures[column % Self.retainedColumns] &+= [1, status == 429 ? 1 : 0, status == 503 ? 1 : 0, 0]
  }

  /// Advances to `column` and discards expired data. Three columns make a half minute.
  private mutating func advance(to column: Int) {
    guard column > self.column else { return }
    if !failures.isEmpty {
      for passed in max(self.column + 1, column - Self.retainedColumns + 1)...column {
        failures[passed % Self.retainedColumns] = .zero
      }
    }
    let elapsedHalfMinutes = column / 3 - self.column / 3
    self.column = column
    guard elapsedHalfMinutes > 0 else { return }
    previousTimes = elapsedHalfMinutes == 1 ? currentTimes : CoarseHistogram()
    currentTimes = CoarseHistogram()
  }

  fileprivate func isRecent(at now: Instant) -> Bool { HostTimes.column(at: now) / 3 - column / 3 <= 1 }

  func recentStatistics(at now: Instant) -> RecentHostStatistics {
    var row = self
    row.advance(to: HostTimes.column(at: now))
    var statistics = RecentHostStatistics()
    statistics.times = row.currentTimes
    statistics.times.add(row.previousTimes)
    // `times` covers the period since the start of the previous half minute, or since the row was created if that is
    // later. The previous half minute begins with column `(row.column / 3 - 1) * 3`.
    statistics.span = now - max(createdAt, HostTimes.end(ofColumn: (row.column / 3 - 1) * 3 - 1))
    guard !row.failures.isEmpty else { return statistics }
    // Six columns make one minute.
    let sum = (0..<6).reduce(into: SIMD4<UInt32>.zero) {
      $0 &+= row.failures[(row.column + Self.retainedColumns - $1) % Self.retainedColumns]
    }
    statistics.failures = Int(sum[0])
    statistics.tooManyRequests = Int(sum[1])
    statistics.unavailable = Int(sum[2])
    return statistics
  }
}
