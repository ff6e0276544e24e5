import Batch
import Clockwork
import Messages

/// What has become of a batch's tasks, counted as their results come: of all of them, and of late by host and by node.
struct BatchFigures {
  /// What a node has done for the batch.
  struct Work {
    var count = 0
    var failures = 0
    var microseconds: UInt64 = 0
  }

  private(set) var durations = Histogram()
  /// Results by the node that gave them.
  private(set) var nodeCounts: [String: Int] = [:]
  /// Since this coordinator runs the batch.
  private(set) var work: [String: Work] = [:]
  private(set) var hosts = HostTimes()
  /// How tasks ended, by the same columns.
  private(set) var outcomes = RecentSlots(HostTimes.columns, of: TaskCounts(), each: HostTimes.columnLength)

  init() {}

  /// What an earlier coordinator counted.
  init(durations: Histogram, nodeCounts: [String: Int]) { (self.durations, self.nodeCounts) = (durations, nodeCounts) }

  /// - Parameter counts: of these ends.
  mutating func note(_ ends: [TaskEnd], _ counts: TaskCounts, at now: Instant) {
    hosts.turn(to: HostTimes.column(at: now))
    outcomes.update(at: now) { $0.add(counts) }
    // Most of what comes together is of one node.
    var run: (node: String, results: Int, work: Work)?
    for end in ends {
      guard let node = end.node else { continue }
      if run?.node != node {
        if let run { add(run.results, run.work, of: run.node) }
        run = (node, 0, Work())
      }
      run!.results += 1
      guard end.attempts > 0 else { continue }
      let time = end.durationMicroseconds
      let bucket = RoughTimes.bucket(ofFine: durations.record(time))
      hosts.record(inBucket: bucket, at: end.target.chartRow, by: end.index)
      run!.work.count += 1
      run!.work.microseconds += time
      if end.status != .ok { run!.work.failures += 1 }
    }
    if let run { add(run.results, run.work, of: run.node) }
  }

  private mutating func add(_ results: Int, _ more: Work, of node: String) {
    nodeCounts[node, default: 0] += results
    work[node, default: Work()].count += more.count
    work[node, default: Work()].failures += more.failures
    work[node, default: Work()].microseconds += more.microseconds
  }

  /// A failure among what was noted.
  mutating func noteFailure(of end: TaskEnd) { hosts.noteFailure(at: end.target.chartRow) }

  /// An attempt that is made again. One that was lost says nothing of its host.
  mutating func note(_ failed: FailedAttempt, _ source: ErrorSource) {
    guard source.code != "lost" else { return }
    hosts.turn(to: HostTimes.column(at: failed.endedAt))
    let bucket = RoughTimes.bucket(of: failed.endedAt - failed.startedAt)
    hosts.record(inBucket: bucket, at: failed.target.chartRow, by: failed.index)
    hosts.noteFailure(at: failed.target.chartRow)
  }

  /// No more comes.
  mutating func end() { hosts.end() }

  /// What an ended batch takes for its pictures of the last quarter of an hour.
  var activityBytes: Int { hosts.byteCount + outcomes.byteCount }

  mutating func forgetActivity() {
    hosts.forget()
    outcomes = RecentSlots(1, of: TaskCounts(), each: HostTimes.columnLength)
  }
}

extension TaskTarget {
  /// The host, or else the custom key; zero for neither.
  fileprivate var chartRow: UInt64 { (host ?? key)?.hash ?? 0 }
}
