import Batch
import Clockwork
import Messages

/// How hosts and keys have answered of late, over all batches: counted as attempts end.
struct KeyTally {
  /// Keys with figures of their own; each takes about 1.5 KB. Attempts at others are not counted here.
  private static let most = 4_096
  private static let sweepEvery: Duration = .seconds(5)

  private var rows: [TaskKey: Row] = [:]
  private var sweptAt = Instant.zero

  struct Row {
    /// The batch whose attempt ended here last, and its task.
    fileprivate(set) var batch: UUIDv7
    fileprivate(set) var example: Int
    fileprivate let born: Instant
    /// Of ten seconds.
    fileprivate var column: Int
    /// Of the half minute that is being filled, and of the one before.
    fileprivate var late = RoughTimes()
    fileprivate var earlier = RoughTimes()
    /// By the last bits of a column: all, those with 429, those with 503. Empty while nothing has failed.
    fileprivate var failures: [SIMD4<UInt32>] = []
  }

  // MARK: As attempts end

  mutating func note(_ ends: [TaskEnd], at now: Instant) {
    for end in ends {
      guard let key = end.target.subject, end.node != nil, end.attempts > 0 else { continue }
      let bucket = RoughTimes.bucket(ofFine: Histogram.bucket(of: end.durationMicroseconds))
      record(inBucket: bucket, at: key, by: end.index, of: end.batch, now)
    }
  }

  /// One that is made again.
  mutating func note(_ failed: FailedAttempt, _ source: ErrorSource) {
    // One that was lost says nothing of its host.
    guard let key = failed.target.subject, source.code != "lost" else { return }
    let bucket = RoughTimes.bucket(of: failed.endedAt - failed.startedAt)
    record(inBucket: bucket, at: key, by: failed.index, of: failed.batch, failed.endedAt)
    noteFailure(at: key, status: source.httpStatus, failed.endedAt)
  }

  /// A failure among what was noted.
  mutating func noteFailure(at key: TaskKey, status: Int?, _ now: Instant) {
    rows[key]?.noteFailure(status, inColumn: HostTimes.column(at: now))
  }

  /// How many seconds a task with the key mostly takes; nil where none has ended of late.
  func usualTime(of key: TaskKey, at now: Instant) -> Double? {
    self[key]?.lately(at: now).times.quantile(0.5).map { $0 / 1_000 }
  }

  private mutating func record(
    inBucket bucket: Int, at key: TaskKey, by index: Int, of batch: UUIDv7, _ now: Instant
  ) {
    let column = HostTimes.column(at: now)
    if let known = rows.index(forKey: key) {
      return rows.values[known].record(inBucket: bucket, inColumn: column, by: index, of: batch)
    }
    guard makeRoom(at: now) else { return }
    var row = Row(batch: batch, example: index, born: now, column: column)
    row.record(inBucket: bucket, inColumn: column, by: index, of: batch)
    rows[key] = row
  }

  /// Each task of a long list may turn to another host: what nothing turned to of late goes first, and then what few
  /// did.
  private mutating func makeRoom(at now: Instant) -> Bool {
    guard rows.count >= Self.most else { return true }
    guard now - sweptAt >= Self.sweepEvery else { return false }
    sweptAt = now
    let counts = rows.mapValues { $0.lately(at: now).times.count }
    let kept = counts.filter { $0.value > 0 }.sorted { $0.value > $1.value }.prefix(Self.most / 2).map(\.key)
    rows = Dictionary(uniqueKeysWithValues: kept.compactMap { key in rows[key].map { (key, $0) } })
    return true
  }

  // MARK: What is shown

  subscript(key: TaskKey) -> Row? { rows[key] }

  /// To which attempts were made within the last minute or less.
  func keys(at now: Instant) -> some Sequence<TaskKey> {
    rows.lazy.filter { $0.value.isRecent(at: now) }.map(\.key)
  }
}

/// How a host has been of late.
struct HostLately {
  fileprivate(set) var times = RoughTimes()
  fileprivate(set) var failures = 0
  /// Answered 429, and 503: the host wants less.
  fileprivate(set) var tooMany = 0
  fileprivate(set) var unavailable = 0
  /// For how long it was looked at.
  fileprivate(set) var span: Duration = .zero

  /// Attempts a second.
  var rate: Double { Double(times.count) / max(1, span.inSeconds) }
}

extension KeyTally.Row {
  private static let columnsKept = 8

  fileprivate mutating func record(inBucket bucket: Int, inColumn column: Int, by index: Int, of batch: UUIDv7) {
    turn(to: column)
    (self.batch, example) = (batch, index)
    late.record(inBucket: bucket)
  }

  fileprivate mutating func noteFailure(_ status: Int?, inColumn column: Int) {
    turn(to: column)
    if failures.isEmpty { failures = Array(repeating: .zero, count: Self.columnsKept) }
    failures[column % Self.columnsKept] &+= [1, status == 429 ? 1 : 0, status == 503 ? 1 : 0, 0]
  }

  private mutating func turn(to column: Int) {
    guard column > self.column else { return }
    if !failures.isEmpty {
      for passed in max(self.column + 1, column - Self.columnsKept + 1)...column {
        failures[passed % Self.columnsKept] = .zero
      }
    }
    let halves = column / 3 - self.column / 3
    self.column = column
    guard halves > 0 else { return }
    earlier = halves == 1 ? late : RoughTimes()
    late = RoughTimes()
  }

  fileprivate func isRecent(at now: Instant) -> Bool { HostTimes.column(at: now) / 3 - column / 3 <= 1 }

  func lately(at now: Instant) -> HostLately {
    var row = self
    row.turn(to: HostTimes.column(at: now))
    var lately = HostLately()
    lately.times = row.late
    lately.times.add(row.earlier)
    // From the beginning of the half minute before this one.
    lately.span = now - max(born, HostTimes.end(ofColumn: (row.column / 3 - 1) * 3 - 1))
    guard !row.failures.isEmpty else { return lately }
    let sum = (0..<6).reduce(into: SIMD4<UInt32>.zero) {
      $0 &+= row.failures[(row.column + Self.columnsKept - $1) % Self.columnsKept]
    }
    (lately.failures, lately.tooMany, lately.unavailable) = (Int(sum[0]), Int(sum[1]), Int(sum[2]))
    return lately
  }
}
