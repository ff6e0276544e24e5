import Batch
import Clockwork

/// While only one node of several has a defect, no batch stops, and no task fails but a POST whose request hung, or
/// work that the failing worker got. A node with a full store gets each download at most once, and none for a minute.
/// It sees only attempts and results.
struct DefectChecker {
  /// The coordinator has heard of a failure after this time.
  private static let notice = Duration.seconds(1)
  private static let exclusion = Duration.seconds(59)

  private(set) var failures: [Finding] = []
  private var isWatching = false
  /// Tasks that the defect has ended, because they have no further attempt.
  private var spoiled: Set<BatchTask> = []
  private var unsaved: Set<BatchTask> = []
  private var storeFailedAt: Instant?

  /// Any other fault or workload could explain a failed task, or leave the defective node as the only choice.
  mutating func watch(_ scenario: BatchScenario, nodes: Int) {
    isWatching = scenario.defectsOfOneNode != nil && nodes > 1
  }

  mutating func began(_ run: VirtualRun, on worker: VirtualWorker, at now: Instant) {
    guard isWatching else { return }
    let task = BatchTask(batch: run.batch, index: run.index)
    if run.task.route.isEmpty ? worker.defect == .failsWork : worker.defect == .hangs && !run.task.isRepeatable {
      spoiled.insert(task)
    }
    guard worker.defect == .fullStore, run.task.saves else { return }
    if !unsaved.insert(task).inserted { complain("\(name(task)) tries \(worker.name) twice", at: now) }
    guard let since = storeFailedAt, run.arrivedAt - since < Self.exclusion else { return storeFailedAt = now }
    if run.arrivedAt - since > Self.notice { complain("\(worker.name) gets \(name(task)) for its full store", at: now) }
  }

  mutating func ended(_ end: TaskEnd, of batch: VirtualBatch, at now: Instant) {
    let task = BatchTask(batch: batch.number, index: end.index)
    guard isWatching, end.status != .ok, !spoiled.contains(task) else { return }
    complain("\(name(task)) fails although other nodes work", at: now)
  }

  mutating func stopped(_ batch: Int, at now: Instant) {
    if isWatching { complain("batch \(batch) stops although other nodes work", at: now) }
  }

  private func name(_ task: BatchTask) -> String { "task \(task.index) of batch \(task.batch)" }

  private mutating func complain(_ text: String, at now: Instant) {
    if failures.count < 3 { failures.append(Finding(checker: "defects", text: "\(text), at \(now.text)")) }
  }
}
