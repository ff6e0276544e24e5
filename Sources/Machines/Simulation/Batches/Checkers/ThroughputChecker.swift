import Batch
import Clockwork
import Messages

/// Checks that all tasks that the scenario's `work` steps submit succeed, and that their rate, measured from the first
/// submission to the last result, is at least the scenario's `throughput`. Only a task that was on six killed nodes
/// may be rejected instead, because nothing distinguishes it from one that crashes its nodes.
struct ThroughputChecker {
  private static let lostNodesToReject = 6

  private(set) var failures: [Finding] = []
  /// Nil until all tasks have ended.
  private(set) var ratePerSecond: Double?
  /// The required rate in tasks per second. Nil disables the checker.
  private var minRate: Double?
  private var batches: Set<Int> = []
  /// The time of the first submission.
  private var start: Instant?
  private var taskCount = 0
  private var endedTasks: Set<BatchTask> = []
  private var lostNodeCounts: [BatchTask: Int] = [:]

  mutating func configure(_ scenario: BatchScenario) { minRate = scenario.throughput }

  mutating func submitted(_ batch: VirtualBatch, at now: Instant) {
    guard minRate != nil else { return }
    batches.insert(batch.number)
    start = start ?? now
    taskCount = taskCount + batch.tasks.count
  }

  /// A node's process has ended while it had these attempts.
  mutating func nodeLost(with runs: [VirtualRun]) {
    for task in Set(runs.map { BatchTask(batch: $0.batch, index: $0.index) }) { lostNodeCounts[task, default: 0] += 1 }
  }

  mutating func ended(_ end: TaskEnd, of batch: Int, at now: Instant) {
    guard let minRate, let start, batches.contains(batch) else { return }
    let task = BatchTask(batch: batch, index: end.index)
    let lostNodes = lostNodeCounts[task] ?? 0
    let isRejected = if case .failure(.rejected, _) = end.detail { true } else { false }
    if end.status != .ok, !isRejected || lostNodes < Self.lostNodesToReject {
      fail("task \(end.index) of batch \(batch) is harmless, but ends as \(end.status) after \(lostNodes) lost nodes")
    }
    guard endedTasks.insert(task).inserted, endedTasks.count == taskCount else { return }
    let rate = Double(taskCount) / (now - start).inSeconds
    ratePerSecond = rate
    if rate < minRate { fail("\(taskCount) tasks took until \(now.text): \(rate) a second, instead of \(minRate)") }
  }

  private mutating func fail(_ text: String) {
    if failures.count < 3 { failures.append(Finding(checker: "throughput", text: text)) }
  }
}
