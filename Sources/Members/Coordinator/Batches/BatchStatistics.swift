import Batch
import Clockwork
import Messages

/// Statistics of a batch's tasks, updated as their results (`TaskEnd`) arrive: durations, totals per node, and the
/// recent activity by host and by outcome that the dashboard charts.
struct BatchStatistics {
  /// The number of tasks that one node has run for the batch, their failures and their total duration.
  struct NodeTotals {
    var count = 0
    var failures = 0
    var microseconds: UInt64 = 0
  }

  private(set) var durations = Histogram()
  /// The number of results from each node.
  private(set) var nodeCounts: [String: Int] = [:]
  /// The totals of each node since this coordinator process started running the batch.
  private(set) var nodeTotals: [String: NodeTotals] = [:]
  private(set) var hosts = HostTimes()
  /// The task outcomes in each time interval (column) of `hosts`.
  private(set) var outcomes = RecentSlots(HostTimes.columns, of: TaskCounts(), each: HostTimes.columnLength)

  init() {}

  /// Restores the statistics that an earlier coordinator recorded.
  init(durations: Histogram, nodeCounts: [String: Int]) {
    self.durations = durations
    self.nodeCounts = nodeCounts
  }

  /// Records tasks that have ended.
  ///
  /// - Parameter counts: the totals of `ends` by status.
  mutating func record(_ ends: [TaskEnd], _ counts: TaskCounts, at now: Instant) {
    hosts.advance(to: HostTimes.column(at: now))
    outcomes.update(at: now) { $0.add(counts) }
    // Consecutive results usually come from the same node, so `run` sums them before the dictionaries are updated.
    // `results` counts all of them, whereas `work` counts only the tasks that were attempted at least once.
    var run: (node: String, results: Int, work: NodeTotals)?
    for end in ends {
      guard let node = end.node else { continue }
      if run?.node != node {
        if let run { add(run.results, run.work, of: run.node) }
        run = (node, 0, NodeTotals())
      }
      run!.results += 1
      guard end.attempts > 0 else { continue }
      let time = end.durationMicroseconds
      let bucket = CoarseHistogram.bucket(ofFine: durations.record(time))
      hosts.record(inBucket: bucket, at: end.target.chartRow, by: end.index)
      run!.work.count += 1
      run!.work.microseconds += time
      if end.status != .ok { run!.work.failures += 1 }
    }
    if let run { add(run.results, run.work, of: run.node) }
  }

  private mutating func add(_ results: Int, _ more: NodeTotals, of node: String) {
    nodeCounts[node, default: 0] += results
    nodeTotals[node, default: NodeTotals()].count += more.count
    nodeTotals[node, default: NodeTotals()].failures += more.failures
    nodeTotals[node, default: NodeTotals()].microseconds += more.microseconds
  }

  /// Counts a failure at the task's host. The task must already have been passed to `record`.
  mutating func recordFailure(of end: TaskEnd) { hosts.recordFailure(at: end.target.chartRow) }

  /// Records a failed attempt that will be retried. An attempt that was lost with its node is ignored, because it says
  /// nothing about the target host.
  mutating func record(_ failed: FailedAttempt, _ source: ErrorSource) {
    guard source.code != "lost" else { return }
    hosts.advance(to: HostTimes.column(at: failed.endedAt))
    let bucket = CoarseHistogram.bucket(of: failed.endedAt - failed.startedAt)
    hosts.record(inBucket: bucket, at: failed.target.chartRow, by: failed.index)
    hosts.recordFailure(at: failed.target.chartRow)
  }

  /// Called when the batch has ended, to free the memory that is only needed for recording.
  mutating func end() { hosts.end() }

  /// The memory that an ended batch uses for its activity charts of the last 15 minutes.
  var activityBytes: Int { hosts.byteCount + outcomes.byteCount }

  mutating func forgetActivity() {
    hosts.forget()
    outcomes = RecentSlots(1, of: TaskCounts(), each: HostTimes.columnLength)
  }
}

extension TaskTarget {
  /// Identifies the task's row in `HostTimes`: the hash of its host, or else of its custom rate limit key, or else
  /// zero.
  fileprivate var chartRow: UInt64 { (host ?? key)?.hash ?? 0 }
}
