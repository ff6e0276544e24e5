package import Clockwork

/// A node that went down with tasks of a batch.
struct NodeLoss: Sendable {
  let node: String
  /// Which of the lives of the node, if it has come back.
  let life: UInt64
  let at: Instant
}

/// A node that went down with tasks of a batch, as the journal stores it.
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
  /// One task's: 32 bytes.
  struct Record: Sendable {
    /// Offsets in `losses`, the latest last. Only the last three are kept.
    private(set) var latest: (UInt32?, UInt32?, UInt32?) = (nil, nil, nil)
    private(set) var count: UInt32 = 0
    /// How many suspects may be on trial together when it is one of them.
    var company = UInt32.max
    /// Whether a node went down while it was alone on trial there.
    var wasTriedAlone = false

    /// False for a loss that is counted already.
    mutating func add(_ loss: UInt32) -> Bool {
      guard latest.2 != loss, latest.1 != loss, latest.0 != loss else { return false }
      latest = (latest.1, latest.2, loss)
      count += 1
      return true
    }
  }

  private var losses: [NodeLoss] = []
  private var records: [UInt32: Record] = [:]
  /// Suspects that wait to be tried.
  private(set) var waiting = Fifo<UInt32>()
  /// How many suspects are tried together: more while there are very many.
  private(set) var trialSize = 1

  subscript(index: Int) -> Record? { records[UInt32(index)] }

  var isEmpty: Bool { records.isEmpty }

  func isSuspect(_ index: Int) -> Bool { self[index].map { $0.count >= SchedulerLimits.lossesOfSuspect } ?? false }

  /// Records that a task's node went down.
  ///
  /// - Parameter trialSize: how many suspects were on trial there, this one included; nil if it was not on trial.
  mutating func record(_ index: Int, _ loss: NodeLoss, trialSize: Int?) {
    var offset = losses.count - 1
    while offset >= 0, losses[offset].node != loss.node || losses[offset].life != loss.life { offset -= 1 }
    if offset < 0 {
      offset = losses.count
      losses.append(loss)
    }
    var record = self[index] ?? Record()
    if record.add(UInt32(offset)), let trialSize {
      record.company = UInt32(max(1, trialSize / SchedulerLimits.suspectsTriedAlone))
      record.wasTriedAlone = record.wasTriedAlone || trialSize == 1
    }
    records[UInt32(index)] = record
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

  mutating func clearQueue() { waiting = Fifo() }

  /// Suspects have ended while they waited.
  mutating func dequeue(_ ended: Set<UInt32>) { waiting.removeAll { ended.contains($0) } }

  /// The nodes that went down with a task, and when, as a sentence's end.
  func evidence(against index: Int, at now: Instant) -> String {
    guard let record = self[index] else { return "" }
    return [record.latest.0, record.latest.1, record.latest.2].compactMap { $0 }.map { offset in
      let loss = losses[Int(offset)]
      return "\(loss.node) (\(TaskResult.rounded((now - loss.at).inSeconds)) s ago)"
    }.joined(separator: ", ")
  }
}
