import Batch
import Clockwork

/// Checks that a single defective node does not harm batches while other nodes are healthy. It observes only attempts
/// and results.
///
/// - No batch is paused automatically.
/// - No task fails, except a POST whose request hung, or a task without requests on a node that fails all of those.
/// - A node whose download store is full gets each download at most once, and no downloads for a minute after a
///   failure.
struct DefectChecker {
  /// The time allowed for the coordinator to learn of a failure.
  private static let detectionDelay = Duration.seconds(1)
  /// How long a node must get no downloads after its store has failed.
  private static let exclusion = Duration.seconds(59)

  private(set) var failures: [Finding] = []
  private var isWatching = false
  /// Tasks that may fail, because the defect ended an attempt that cannot be retried.
  private var allowedToFail: Set<BatchTask> = []
  /// Downloads that have already been tried on the node with the full store.
  private var triedDownloads: Set<BatchTask> = []
  private var storeFailedAt: Instant?

  /// Enables the checker if the defects of one node are the scenario's only faults. Any other fault or workload could
  /// explain a failed task, or leave the defective node as the only choice.
  mutating func watch(_ scenario: BatchScenario, nodes: Int) {
    isWatching = scenario.defectsOfOneNode != nil && nodes > 1
  }

  mutating func began(_ run: VirtualRun, on worker: VirtualWorker, at now: Instant) {
    guard isWatching else { return }
    let task = BatchTask(batch: run.batch, index: run.index)
    // A task may fail if it makes no requests and the node fails all such tasks, or if it is a POST that hangs.
    if run.task.route.isEmpty ? worker.defect == .failsWork : worker.defect == .hangs && !run.task.isRepeatable {
      allowedToFail.insert(task)
    }
    guard worker.defect == .fullStore, run.task.saves else { return }
    if !triedDownloads.insert(task).inserted { reportViolation("\(name(task)) tries \(worker.name) twice", at: now) }
    // The first failure starts an exclusion, and so does a failure after the last exclusion has expired.
    // The exclusion is the period in which the node must get no downloads.
    guard let since = storeFailedAt, run.arrivedAt - since < Self.exclusion else { return storeFailedAt = now }
    if run.arrivedAt - since > Self.detectionDelay {
      reportViolation("\(worker.name) gets \(name(task)) for its full store", at: now)
    }
  }

  mutating func ended(_ end: TaskEnd, of batch: VirtualBatch, at now: Instant) {
    let task = BatchTask(batch: batch.number, index: end.index)
    guard isWatching, end.status != .ok, !allowedToFail.contains(task) else { return }
    reportViolation("\(name(task)) fails although other nodes work", at: now)
  }

  mutating func stopped(_ batch: Int, at now: Instant) {
    if isWatching { reportViolation("batch \(batch) stops although other nodes work", at: now) }
  }

  private func name(_ task: BatchTask) -> String { "task \(task.index) of batch \(task.batch)" }

  private mutating func reportViolation(_ text: String, at now: Instant) {
    if failures.count < 3 { failures.append(Finding(checker: "defects", text: "\(text), at \(now.text)")) }
  }
}
