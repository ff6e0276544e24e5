package import Clockwork
import JSON
import Messages

/// An offer on its way into the task log.
struct StagedOffer {
  var offer: TaskOffer
  /// For the `accepted` record.
  var manifest: BatchManifest
  /// How many tasks the batch has capacity for.
  let capacity: Int
  /// The tasks that were taken, and by position among them those that end without being sent.
  var table = TaskTable()
  fileprivate(set) var refusals: [(position: Int, detail: TaskEnd.Detail)] = []
  fileprivate var update = Frontier.Update()

  init(_ offer: consuming TaskOffer, _ manifest: BatchManifest, capacity: Int) {
    (self.offer, self.manifest, self.capacity) = (offer, manifest, capacity)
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
  private(set) var frontier = Frontier()
  private var lanes: [TaskTraits: UInt32] = [:]
  /// Consecutive tasks mostly share their lane.
  private var lastLane: (traits: TaskTraits, number: UInt32)?
  private var lanesWritten: UInt32 = 0
  /// The tasks of the submission that were dropped for their `once` key.
  package private(set) var duplicates = 0

  package init(_ batch: UUIDv7) { writer = LogWriter(LogID(batch, .tasks)) }

  init(_ batch: UUIDv7, _ recovery: borrowing BatchRecovery) {
    writer = LogWriter(LogID(batch, .tasks), total: recovery.table.count)
    (lanesWritten, frontier) = (recovery.lanesWritten, recovery.growth.frontier)
  }

  /// Appends a task of the submission, unless an earlier one has its `once` key.
  ///
  /// - Returns: a chunk when one is due to be appended.
  package mutating func append(_ spec: TaskSpec) -> LogChunk? {
    if let key = spec.once, !frontier.takeSubmitted(key) {
      duplicates += 1
      return nil
    }
    return write(spec, once: spec.once, isRefused: false)
  }

  /// Appends a record of a `GrowthHistory`, after the submission's tasks.
  package mutating func inherit(_ record: JournalRecord) -> LogChunk? {
    var update = Frontier.Update()
    switch record {
    case .keys(let keys): update.restore(keys)
    case .context(let json): update.context = JSONValue(trusted: json)
    case .growth(let json): update.growth = BatchGrowth(JSONValue(trusted: json))
    case .code(let code): update.code = [code]
    default: preconditionFailure("a batch does not inherit \(record)")
    }
    frontier.commit(update)
    writer.append(record)
    return writer.takeFullChunk()
  }

  private mutating func write(_ spec: TaskSpec, once: OnceKey?, isRefused: Bool) -> LogChunk? {
    let record = JournalRecord.TaskRecord(
      index: UInt32(writer.total), lane: lane(of: spec.traits), attempts: UInt16(clamping: spec.attempts),
      isRepeatable: spec.isRepeatable, followsType: spec.followsType, isRefused: isRefused,
      concernsCoordinator: spec.concernsCoordinator, forbidsHedging: spec.forbidsHedging, once: once,
      id: spec.id?.bytes ?? [], bytes: spec.bytes)
    writer.appendNumbered { record.write(into: &$0) }
    return writer.takeFullChunk()
  }

  /// Empties the buffer.
  package mutating func takeChunk() -> LogChunk? { writer.takeChunk() }

  /// Makes all tasks so far the batch's.
  mutating func accept(_ manifest: BatchManifest) -> LogChunk? {
    writer.append(.accepted(total: writer.total, manifest: manifest.bytes[...]))
    // Most closed batches get no more tasks, and a wide one has remembered megabytes.
    if !manifest.isOpen { (lanes, lastLane) = ([:], nil) }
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
    _ staged: inout StagedOffer, from start: Int, _ limits: JournalMachine.Limits, into output: inout JournalOutput
  ) -> Int? {
    if start == 0, let cursor = staged.offer.cursor {
      staged.update.growth = frontier.growth
      staged.update.context = staged.offer.context(after: frontier.context?.value)
      staged.update.growth?.advance(to: cursor)
    }
    let (last, offset) = (min(start + limits.tasksPerTurn, staged.offer.entries.count), writer.mark.offset)
    var end = start
    while end < last, writer.mark.offset - offset < limits.taskBytesPerTurn {
      output.append(write(staged.offer.entries[end], of: &staged))
      end += 1
    }
    guard end == staged.offer.entries.count else { return end }
    writeAcceptance(of: &staged)
    staged.offer.removeEntries()
    return nil
  }

  private mutating func write(_ entry: TaskOffer.Entry, of staged: inout StagedOffer) -> LogChunk? {
    switch entry {
    case .skipped(let key, let reason):
      frontier.skip(key, for: reason, staging: &staged.update)
      return nil
    case .task(let spec, let once, let quota, let siteQuota, let refusal):
      let position = staged.table.count
      let isTaken =
        staged.offer.cursor == nil
        ? frontier.take(once, staging: &staged.update)
        : frontier.takeChild(
          once, quota: quota, siteQuota: siteQuota, fits: position < staged.capacity, staging: &staged.update)
      guard isTaken else { return nil }
      staged.table.append(spec)
      if let refusal {
        staged.refusals.append((position, refusal))
        staged.table.restore(position, as: .error, attempts: 0)
      }
      return write(spec, once: once, isRefused: refusal != nil)
    }
  }

  private mutating func writeAcceptance(of staged: inout StagedOffer) {
    let (first, update) = (writer.total - staged.table.count, staged.update)
    if let width = staged.offer.taken.first?.count {
      writer.append(.taken(first: UInt32(first), width: width, items: staged.offer.taken.flatMap(\.self)))
    }
    if !update.derivedKeys.isEmpty { writer.append(.keys(update.derivedKeys)) }
    if let context = update.context { writer.append(.context(context.bytes)) }
    if let growth = update.growth { writer.append(.growth(growth.json.bytes)) }
    if let code = staged.offer.code {
      writer.append(.code(code))
      staged.update.code = [code]
    }
    staged.manifest.addition = staged.offer.addition
    staged.manifest.addition?.receipt = TaskReceipt(first: first, duplicates: staged.offer.count - staged.table.count)
    writer.append(.accepted(total: writer.total, manifest: staged.manifest.bytes[...]))
  }

  mutating func didCommit(_ staged: StagedOffer) { frontier.commit(staged.update) }

  /// The records of some lanes may be gone.
  mutating func didTruncate(to mark: LogWriter.Mark) {
    (lanes, lastLane) = ([:], nil)
    frontier.rollBack()
  }
}
