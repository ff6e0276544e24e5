import Batch
import Clockwork

/// Checks that all tasks that the scenario's `work` steps submit succeed, and that their rate, measured from the first
/// submission to the last result, is at least the scenario's `throughput`.
struct ThroughputChecker {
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

  mutating func configure(_ scenario: BatchScenario) { minRate = scenario.throughput }

  mutating func submitted(_ batch: VirtualBatch, at now: Instant) {
    guard minRate != nil else { return }
    batches.insert(batch.number)
    start = start ?? now
    taskCount = taskCount + batch.tasks.count
  }

  mutating func ended(_ end: TaskEnd, of batch: Int, at now: Instant) {
    guard let minRate, let start, batches.contains(batch) else { return }
    if end.status != .ok { fail("task \(end.index) of batch \(batch) is harmless, but ends as \(end.status)") }
    guard endedTasks.insert(BatchTask(batch: batch, index: end.index)).inserted, endedTasks.count == taskCount else {
      return
    }
    let rate = Double(taskCount) / (now - start).inSeconds
    ratePerSecond = rate
    if rate < minRate { fail("\(taskCount) tasks took until \(now.text): \(rate) a second, instead of \(minRate)") }
  }

  private mutating func fail(_ text: String) {
    if failures.count < 3 { failures.append(Finding(checker: "throughput", text: text)) }
  }
}
