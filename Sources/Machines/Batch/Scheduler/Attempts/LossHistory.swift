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

  package init(batch: UUIDv7, node: String, life: UInt64, at: Instant, trialSize: Int, indexes: [UInt32]) {
    (self.batch, self.node, self.life, self.at) = (batch, node, life, at)
    (self.trialSize, self.indexes) = (trialSize, indexes)
  }
}

/// The tasks of a batch whose node went down while it had them.
struct LossHistory: Sendable {
  /// One task's.
  struct Record: Sendable {
    /// Offsets in `losses`, the latest last.
    private(set) var offsets: [UInt32] = []
    /// How many suspects may be on trial together when it is one of them.
    var company = UInt32.max
    /// Whether a node went down while it was alone on trial there.
    var wasTriedAlone = false

    var count: UInt32 { UInt32(offsets.count) }

    /// False for a loss that is counted already.
    mutating func add(_ loss: UInt32) -> Bool {
      guard !offsets.contains(loss) else { return false }
      offsets.append(loss)
      return true
    }

    /// False if it has none of these losses.
    mutating func remove(_ retracted: [UInt32]) -> Bool {
      guard let last = offsets.last, offsets.contains(where: retracted.contains) else { return false }
      offsets.removeAll(where: retracted.contains)
      // A trial that ended with a retracted loss has shown nothing.
      if retracted.contains(last) { (company, wasTriedAlone) = (.max, false) }
      return true
    }
  }

  private struct Process: Hashable, Sendable {
    let node: String
    let tag: ProcessTag
  }

  private var losses: [NodeLoss] = []
  /// The offsets in `losses` that have not been retracted.
  private var standing: [Process: [UInt32]] = [:]
  private var records: [UInt32: Record] = [:]
  /// Suspects that wait to be tried.
  private(set) var waiting = FIFO<UInt32>()
  /// How many suspects are tried together: more while there are very many.
  private(set) var trialSize = 1

  subscript(index: Int) -> Record? { records[UInt32(index)] }

  var isEmpty: Bool { records.isEmpty }

  func isSuspect(_ index: Int) -> Bool { self[index].map { $0.count >= SchedulerLimits.lossesOfSuspect } ?? false }

  /// Records that a task's node went down.
  ///
  /// - Parameter trialSize: how many suspects were on trial there, this one included; nil if it was not on trial.
  mutating func record(_ index: Int, _ loss: NodeLoss, trialSize: Int?) {
    let process = Process(node: loss.node, tag: ProcessTag(life: loss.life))
    let offset = standing[process]?.last { losses[Int($0)].life == loss.life } ?? UInt32(losses.count)
    if offset == losses.count {
      losses.append(loss)
      standing[process, default: []].append(offset)
    }
    var record = self[index] ?? Record()
    if record.add(offset), let trialSize {
      record.company = UInt32(max(1, trialSize / SchedulerLimits.suspectsTriedAlone))
      record.wasTriedAlone = record.wasTriedAlone || trialSize == 1
    }
    records[UInt32(index)] = record
  }

  /// The process is alive, so it did not go down with any task. The queue of suspects is the caller's to update.
  ///
  /// - Returns: the tasks that have fewer losses now, in ascending order.
  mutating func retract(_ node: String, _ tag: ProcessTag) -> [Int] {
    guard let offsets = standing.removeValue(forKey: Process(node: node, tag: tag)) else { return [] }
    var affected: [Int] = []
    for (index, var record) in records {
      guard record.remove(offsets) else { continue }
      records[index] = record.count == 0 ? nil : record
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

  /// How many may be on trial together with this one.
  func company(of index: Int) -> Int { min(trialSize, Int(self[index]?.company ?? .max)) }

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
    return record.offsets.suffix(3).map { offset in
      let loss = losses[Int(offset)]
      return "\(loss.node) (\(TaskResult.rounded((now - loss.at).inSeconds)) s ago)"
    }.joined(separator: ", ")
  }
}
