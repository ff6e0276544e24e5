package import Clockwork

/// A loss: the event that a node went down while it had tasks of a batch.
struct NodeLoss: Sendable {
  let node: String
  /// Identifies the node's incarnation, which distinguishes its processes across restarts.
  let life: UInt64
  let at: Instant
}

/// A `NodeLoss` as the journal stores it. A report without tasks is a retraction. It means that the node's process
/// turned out to be alive, so earlier reports about that process do not count.
package struct NodeLossReport: Sendable {
  package let batch: UUIDv7
  package let node: String
  /// Identifies the node's incarnation. It is the same for all shards that were lost with one process.
  package let life: UInt64
  package let at: Instant
  /// The number of tasks in the lost shard if it was a trial (see `LossHistory`); otherwise 0.
  package let trialSize: Int
  package let indexes: [UInt32]
  /// The number of seconds for which the node is known to have stayed alive after these tasks started.
  package let survivedSeconds: UInt32

  package init(
    batch: UUIDv7, node: String, life: UInt64, at: Instant, trialSize: Int, indexes: [UInt32],
    survivedSeconds: UInt32 = 0
  ) {
    self.batch = batch
    self.node = node
    self.life = life
    self.at = at
    self.trialSize = trialSize
    self.indexes = indexes
    self.survivedSeconds = survivedSeconds
  }
}

/// Records which tasks of a batch were on a node when it went down, in order to find tasks that crash nodes.
///
/// A task with repeated losses is a suspect. It waits here for a trial, which is a shard that contains only suspects. A
/// loss is early if the node went down soon after the task started.
struct LossHistory: Sendable {
  /// Identifies one process of a node, whose losses are retracted together.
  private struct Process: Hashable, Sendable {
    let node: String
    let tag: ProcessTag
  }

  private var losses: [NodeLoss] = []
  /// For each node process, the offsets in `losses` that have not been retracted.
  private var activeLossOffsets: [Process: [UInt32]] = [:]
  /// The losses of each task, by task index.
  private var records: [UInt32: TaskLosses] = [:]
  /// The indexes of the suspects that wait for a trial.
  private(set) var waiting = FIFO<UInt32>()
  /// How many suspects with early losses share one trial. The size grows when very many suspects are waiting.
  private var trialSize = 1

  subscript(index: Int) -> TaskLosses? { records[UInt32(index)] }

  var isEmpty: Bool { records.isEmpty }

  func isSuspect(_ index: Int) -> Bool { self[index]?.isSuspect ?? false }

  /// Records that a task's node went down.
  ///
  /// - Parameter trialSize: the number of suspects in the trial, including this task; nil if the task was not in a
  ///   trial.
  mutating func record(_ index: Int, _ loss: NodeLoss, survivedSeconds: UInt32, trialSize: Int?) {
    let process = Process(node: loss.node, tag: ProcessTag(incarnation: loss.life))
    // Each incarnation of a node is stored as one loss, which its tasks share.
    let offset = activeLossOffsets[process]?.last { losses[Int($0)].life == loss.life } ?? UInt32(losses.count)
    if offset == losses.count {
      losses.append(loss)
      activeLossOffsets[process, default: []].append(offset)
    }
    records[UInt32(index), default: TaskLosses()].add(
      .init(loss: offset, survivedSeconds: survivedSeconds), trialSize: trialSize)
  }

  /// Removes the losses of a node process that turned out to be alive. The caller must update the queue of suspects.
  ///
  /// - Returns: the tasks that have fewer losses now, in ascending order.
  mutating func retract(_ node: String, _ tag: ProcessTag) -> [Int] {
    guard let offsets = activeLossOffsets.removeValue(forKey: Process(node: node, tag: tag)) else { return [] }
    var affected: [Int] = []
    for (index, var record) in records {
      guard record.remove(offsets) else { continue }
      records[index] = record.entries.isEmpty ? nil : record
      affected.append(Int(index))
    }
    return affected.sorted()
  }

  mutating func forget(_ index: Int) { records[UInt32(index)] = nil }

  mutating func enqueue(_ index: Int) {
    waiting.append(UInt32(index))
    trialSize = max(trialSize, waiting.count / SchedulerLimits.maxSuspectsTriedAlone)
  }

  @discardableResult
  mutating func dequeueFirst() -> UInt32? {
    defer { if waiting.isEmpty { trialSize = 1 } }
    return waiting.popFirst()
  }

  /// Moves the first suspect to the back of the queue. Call this when that suspect cannot be sent now.
  mutating func rotate() { if let first = waiting.popFirst() { waiting.append(first) } }

  /// Returns the maximum number of suspects in this task's trial.
  ///
  /// - Parameter evenShare: the number of waiting suspects divided by the number of nodes that are free to run a trial.
  func maxTrialSize(of index: Int, evenShare: Int) -> Int {
    self[index]?.maxTrialSize(strict: trialSize, evenShare: evenShare) ?? 1
  }

  mutating func clearQueue() { waiting = FIFO() }

  /// Removes tasks from the queue, because they have ended or are no longer suspects.
  ///
  /// - Returns: the given indexes that were in the queue.
  @discardableResult
  mutating func dequeue(_ indexes: Set<UInt32>) -> Set<UInt32> {
    var removed: Set<UInt32> = []
    waiting.removeAll { index in
      if indexes.contains(index) { removed.insert(index) }
      return indexes.contains(index)
    }
    if waiting.isEmpty { trialSize = 1 }
    return removed
  }

  /// Lists the last three nodes that went down with a task, and when, for use in an error message.
  func evidence(against index: Int, at now: Instant) -> String {
    guard let record = self[index] else { return "" }
    return record.entries.suffix(3).map { entry in
      let loss = losses[Int(entry.loss)]
      let age = entry.isLate ? ", about \(entry.survivedSeconds) s into the task" : ""
      return "\(loss.node) (\(TaskResult.rounded((now - loss.at).inSeconds)) s ago\(age))"
    }.joined(separator: ", ")
  }
}
