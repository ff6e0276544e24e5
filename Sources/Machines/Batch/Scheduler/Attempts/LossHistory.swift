package import Clockwork

/// A node that went down with tasks of a batch.
struct NodeLoss: Sendable {
  let node: String
  /// Which of the lives of the node, if it has come back.
  let life: UInt64
  let at: Instant
}

/// A node that went down with tasks of a batch, as the journal stores it. A report without tasks is a retraction: the
/// process of that life is alive, so the earlier reports about it do not count.
package struct NodeLossReport: Sendable {
  package let batch: UUIDv7
  package let node: String
  /// The same for all shards that were lost with one life of the node.
  package let life: UInt64
  package let at: Instant
  /// How many suspects were on trial there together; 0 for no trial.
  package let trialSize: Int
  package let indexes: [UInt32]
  /// For how many seconds the node is known to have survived the start of these tasks.
  package let survived: UInt32

  package init(
    batch: UUIDv7, node: String, life: UInt64, at: Instant, trialSize: Int, indexes: [UInt32], survived: UInt32 = 0
  ) {
    (self.batch, self.node, self.life, self.at) = (batch, node, life, at)
    (self.trialSize, self.indexes, self.survived) = (trialSize, indexes, survived)
  }
}

/// The tasks of a batch whose node went down while it had them.
struct LossHistory: Sendable {
  private struct Process: Hashable, Sendable {
    let node: String
    let tag: ProcessTag
  }

  private var losses: [NodeLoss] = []
  /// The offsets in `losses` that have not been retracted.
  private var standing: [Process: [UInt32]] = [:]
  private var records: [UInt32: TaskLosses] = [:]
  /// Suspects that wait to be tried.
  private(set) var waiting = FIFO<UInt32>()
  /// How many suspects with early losses are tried together: more while there are very many.
  private var trialSize = 1

  subscript(index: Int) -> TaskLosses? { records[UInt32(index)] }

  var isEmpty: Bool { records.isEmpty }

  func isSuspect(_ index: Int) -> Bool { self[index]?.isSuspect ?? false }

  /// Records that a task's node went down.
  ///
  /// - Parameter trialSize: how many suspects were on trial there, this one included; nil if it was not on trial.
  mutating func record(_ index: Int, _ loss: NodeLoss, survived: UInt32, trialSize: Int?) {
    let process = Process(node: loss.node, tag: ProcessTag(life: loss.life))
    let offset = standing[process]?.last { losses[Int($0)].life == loss.life } ?? UInt32(losses.count)
    if offset == losses.count {
      losses.append(loss)
      standing[process, default: []].append(offset)
    }
    records[UInt32(index), default: TaskLosses()].add(.init(loss: offset, survived: survived), trialSize: trialSize)
  }

  /// The process is alive, so it did not go down with any task. The queue of suspects is the caller's to update.
  ///
  /// - Returns: the tasks that have fewer losses now, in ascending order.
  mutating func retract(_ node: String, _ tag: ProcessTag) -> [Int] {
    guard let offsets = standing.removeValue(forKey: Process(node: node, tag: tag)) else { return [] }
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
    trialSize = max(trialSize, waiting.count / SchedulerLimits.suspectsTriedAlone)
  }

  @discardableResult
  mutating func dequeueFirst() -> UInt32? {
    defer { if waiting.isEmpty { trialSize = 1 } }
    return waiting.popFirst()
  }

  /// The first suspect cannot be tried now: it goes to the back.
  mutating func rotate() { if let first = waiting.popFirst() { waiting.append(first) } }

  /// How many suspects may be in this one's trial.
  func company(of index: Int, share: Int) -> Int { self[index]?.company(strict: trialSize, share: share) ?? 1 }

  mutating func clearQueue() { waiting = FIFO() }

  /// Suspects have ended, or were cleared, while they waited.
  ///
  /// - Returns: those of them that were in the queue.
  @discardableResult
  mutating func dequeue(_ indexes: Set<UInt32>) -> Set<UInt32> {
    var found: Set<UInt32> = []
    waiting.removeAll { index in
      if indexes.contains(index) { found.insert(index) }
      return indexes.contains(index)
    }
    if waiting.isEmpty { trialSize = 1 }
    return found
  }

  /// The nodes that went down with a task, and when, as a sentence's end.
  func evidence(against index: Int, at now: Instant) -> String {
    guard let record = self[index] else { return "" }
    return record.entries.suffix(3).map { entry in
      let (loss, age) = (losses[Int(entry.loss)], entry.isLate ? ", about \(entry.survived) s into the task" : "")
      return "\(loss.node) (\(TaskResult.rounded((now - loss.at).inSeconds)) s ago\(age))"
    }.joined(separator: ", ")
  }
}
