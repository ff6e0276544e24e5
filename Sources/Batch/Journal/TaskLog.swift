package import Clockwork
import JSON

/// Tasks that are offered to an open batch together: all of them are accepted, or none.
package struct TaskOffer {
  fileprivate var tasks: [TaskSpec]
  var table: TaskTable
  let count: Int
  /// Whether any of them has an `id` or a `meta`.
  package var hasIDs = false
  /// The idempotency key of the request, if it has one.
  package var addition: BatchManifest.Addition?
  /// What each task took from pools; empty for tasks that a client submitted.
  package var taken: [[ItemUse]] = []
  /// By position, tasks that could not be made of their items, and why. They end without being sent.
  package var refusals: [Int: TaskEnd.Detail] = [:]
  /// The manifest for the `accepted` record.
  var manifest: [UInt8] = []

  package init(_ tasks: [TaskSpec], _ table: consuming TaskTable) {
    (self.tasks, self.table, count) = (tasks, table, tasks.count)
  }
}

/// Writes the task log of a batch. A submission streams its tasks through one, and then hands it to the
/// `JournalMachine`, so that a task costs no input and no effect.
package struct TaskLog: IntakeLog {
  /// How many lanes are remembered. A forgotten lane is written again under a new number.
  private static let lanesRemembered = 100_000
  static let capacity = TaskTable.countLimit
  static var closing: JournalRecord { .closed }

  var writer: LogWriter
  private var lanes: [TaskTraits: UInt32] = [:]
  /// Consecutive tasks mostly share their lane.
  private var lastLane: (traits: TaskTraits, number: UInt32)?
  private var lanesWritten: UInt32 = 0

  package init(_ batch: UUIDv7) { writer = LogWriter(LogID(batch, .tasks)) }

  init(_ batch: UUIDv7, _ recovery: borrowing BatchRecovery) {
    writer = LogWriter(LogID(batch, .tasks), total: recovery.table.count)
    lanesWritten = recovery.lanesWritten
  }

  /// - Returns: a chunk when one is due to be appended.
  package mutating func append(_ spec: TaskSpec, isRefused: Bool = false) -> LogChunk? {
    let record = JournalRecord.TaskRecord(
      index: UInt32(writer.total), lane: lane(of: spec.traits), attempts: UInt16(clamping: spec.attempts),
      isRepeatable: spec.isRepeatable, followsType: spec.followsType, isRefused: isRefused,
      concernsCoordinator: spec.concernsCoordinator, forbidsHedging: spec.forbidsHedging, id: spec.id?.bytes ?? [],
      bytes: spec.bytes)
    writer.appendNumbered { record.write(into: &$0) }
    return writer.takeFullChunk()
  }

  /// Empties the buffer.
  package mutating func takeChunk() -> LogChunk? { writer.takeChunk() }

  /// Makes all tasks so far the batch's.
  mutating func accept(_ manifest: BatchManifest) -> LogChunk? {
    writer.append(.accepted(total: writer.total, manifest: manifest.bytes[...]))
    return writer.takeChunk()
  }

  private mutating func lane(of traits: TaskTraits) -> UInt32 {
    if let lastLane, lastLane.traits == traits { return lastLane.number }
    let number = lanes[traits] ?? addLane(traits)
    lastLane = (traits, number)
    return number
  }

  private mutating func addLane(_ traits: TaskTraits) -> UInt32 {
    if lanes.count >= Self.lanesRemembered { lanes = [:] }
    lanesWritten += 1
    lanes[traits] = lanesWritten
    writer.append(.lane(number: lanesWritten, traits))
    return lanesWritten
  }

  // MARK: IntakeLog

  mutating func write(
    _ offer: inout TaskOffer, from start: Int, _ limits: JournalMachine.Limits, into output: inout JournalOutput
  ) -> Int? {
    let end = min(start + limits.tasksPerTurn, offer.count)
    for position in start..<end {
      output.append(append(offer.tasks[position], isRefused: offer.refusals[position] != nil))
    }
    guard end == offer.count else { return end }
    if let width = offer.taken.first?.count {
      writer.append(.taken(first: UInt32(writer.total - end), width: width, items: offer.taken.flatMap(\.self)))
    }
    writer.append(.accepted(total: writer.total, manifest: offer.manifest[...]))
    offer.tasks = []
    return nil
  }

  /// The records of some lanes may be gone.
  mutating func didTruncate(to mark: LogWriter.Mark) { (lanes, lastLane) = ([:], nil) }
}
