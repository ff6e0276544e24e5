package import Clockwork
import JSON
import Messages

/// The state of an offer (a group of tasks that is added to a batch atomically) while it is being written to the task
/// log.
struct StagedOffer {
  var offer: TaskOffer
  /// Encodes the manifest for the `accepted` record, which marks the offer as complete.
  let encoder: BatchManifest.AdditionEncoder
  let addedAt: Timestamp
  /// The number of additional tasks that the batch has capacity for.
  let capacity: Int
  /// The offer's tasks that were accepted, which excludes duplicates and tasks over a quota.
  var table = TaskTable()
  /// The tasks that fail without being sent, with their positions in `table`.
  fileprivate(set) var refusals: [(position: Int, detail: TaskEnd.Detail)] = []
  /// The offer's changes to `TaskLog.frontier`, which are applied once the offer is durable.
  fileprivate var update = Frontier.Update()

  init(_ offer: consuming TaskOffer, _ encoder: BatchManifest.AdditionEncoder, addedAt: Timestamp, capacity: Int) {
    self.offer = offer
    self.encoder = encoder
    self.addedAt = addedAt
    self.capacity = capacity
  }
}

/// Writes the task log of a batch. A new batch's submission streams its tasks directly into a `TaskLog` and then passes
/// it to the `JournalMachine`, which avoids a state machine input and effect per task.
///
/// A lane is a set of scheduling attributes (`TaskTraits`) that tasks share. It is written once, and tasks refer to it
/// by number. A `once` key is a task's deduplication key, and `frontier` tracks the keys that the batch has seen.
package struct TaskLog: IntakeLog {
  /// The maximum number of cached lanes. A lane that was evicted is written again under a new number.
  private static let maxCachedLanes = 100_000
  static let capacity = TaskTable.maxCount
  static var closingRecord: JournalRecord { .closed }

  var writer: LogWriter
  private(set) var frontier = Frontier()
  /// The number of each lane that has been written to the log and is still cached.
  private var lanes: [TaskTraits: UInt32] = [:]
  /// Caches the last lookup in `lanes`, because consecutive tasks usually have the same lane.
  private var lastLane: (traits: TaskTraits, number: UInt32)?
  private var lanesWritten: UInt32 = 0
  /// The number of submitted tasks that were dropped because their `once` key was a duplicate.
  package private(set) var duplicates = 0

  package init(_ batch: UUIDv7) { writer = LogWriter(LogID(batch, .tasks)) }

  init(_ batch: UUIDv7, _ recovery: borrowing BatchRecovery) {
    writer = LogWriter(LogID(batch, .tasks), total: recovery.table.count)
    lanesWritten = recovery.lastLaneNumber
    frontier = recovery.growth.frontier
  }

  /// Appends a task of the submission, unless an earlier task has the same `once` key.
  ///
  /// - Returns: a chunk for the caller to append to the stored log, if the buffer is full.
  package mutating func append(_ spec: TaskSpec) -> LogChunk? {
    if let key = spec.once, !frontier.acceptSubmitted(key) {
      duplicates += 1
      return nil
    }
    return write(spec, once: spec.once, scope: spec.scope, isRefused: false)
  }

  /// Appends a record that a retry (a new batch that runs tasks of an earlier one again) inherits from the earlier
  /// batch, such as its `once` keys; see `GrowthHistory`. Call this after the submission's tasks.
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

  private mutating func write(_ spec: TaskSpec, once: OnceKey?, scope: OnceScope?, isRefused: Bool) -> LogChunk? {
    frontier.scopes.append(scope, at: writer.total)
    let record = JournalRecord.TaskRecord(
      index: UInt32(writer.total), lane: lane(of: spec.traits), attempts: UInt16(clamping: spec.attempts),
      isRepeatable: spec.isRepeatable, followsType: spec.followsType, isRefused: isRefused,
      hasCoordinatorFields: spec.hasCoordinatorFields, forbidsHedging: spec.forbidsHedging, once: once,
      scope: scope, id: spec.id?.bytes ?? [], bytes: spec.bytes)
    writer.appendNumbered { record.write(into: &$0) }
    return writer.takeFullChunk()
  }

  /// Removes and returns the buffered records.
  package mutating func takeChunk() -> LogChunk? { writer.takeChunk() }

  /// Writes the `accepted` record, which makes all tasks written so far part of the batch.
  mutating func accept(_ manifest: BatchManifest) -> LogChunk? {
    writer.append(.accepted(total: writer.total, manifest: manifest.bytes[...]))
    // Free the lane cache, which can take megabytes, because most closed batches get no more tasks.
    if !manifest.isOpen {
      lanes = [:]
      lastLane = nil
    }
    return writer.takeChunk()
  }

  private mutating func lane(of traits: TaskTraits) -> UInt32 {
    if let lastLane, lastLane.traits == traits { return lastLane.number }
    let number = lanes[traits] ?? addLane(traits)
    lastLane = (traits, number)
    return number
  }

  private mutating func addLane(_ traits: TaskTraits) -> UInt32 {
    if lanes.count >= Self.maxCachedLanes { lanes = [:] }
    lanesWritten += 1
    lanes[traits] = lanesWritten
    writer.append(.lane(number: lanesWritten, traits))
    return lanesWritten
  }

  // MARK: IntakeLog

  mutating func write(
    _ staged: inout StagedOffer, from start: Int, _ limits: JournalMachine.Limits, into output: inout JournalOutput
  ) -> Int? {
    // Only an offer of child tasks has a cursor, which marks the last parent result that the offer covers.
    if start == 0, let cursor = staged.offer.cursor {
      staged.update.growth = frontier.growth
      staged.update.context = staged.offer.context(after: frontier.context?.value)
      staged.update.growth?.advance(to: cursor)
    }
    writer.reserveSmallChunk()
    let last = min(start + limits.tasksPerTurn, staged.offer.entries.count)
    let offset = writer.mark.offset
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

  /// Writes one task of an offer, unless `frontier` drops it as a duplicate or as over a quota. An entry for a child
  /// that its parent skipped is only counted.
  private mutating func write(_ entry: TaskOffer.Entry, of staged: inout StagedOffer) -> LogChunk? {
    switch entry {
    case .skipped(let key, let reason):
      frontier.skip(key, for: reason, staging: &staged.update)
      return nil
    case .task(let spec, let once, let quota, let siteQuota, let refusal):
      let position = staged.table.count
      let isAccepted =
        staged.offer.cursor == nil
        ? frontier.accept(once, staging: &staged.update)
        : frontier.acceptChild(
          once, quota: quota, siteQuota: siteQuota, fits: position < staged.capacity, staging: &staged.update)
      guard isAccepted else { return nil }
      staged.table.append(spec)
      if let refusal {
        staged.refusals.append((position, refusal))
        staged.table.restore(position, as: .error, attempts: 0)
      }
      let newScope = staged.offer.queueSegment.map { OnceScope(segment: $0, index: writer.total) }
      return write(spec, once: once, scope: newScope ?? spec.scope, isRefused: refusal != nil)
    }
  }

  /// Writes the records that complete an offer, ending with its `accepted` record.
  private mutating func writeAcceptance(of staged: inout StagedOffer) {
    let first = writer.total - staged.table.count
    let update = staged.update
    // For tasks that were built from pools, record the items that they took. `width` is the number per task.
    if let width = staged.offer.takenItems.first?.count {
      writer.append(.taken(first: UInt32(first), width: width, items: staged.offer.takenItems.flatMap(\.self)))
    }
    if !update.derivedKeys.isEmpty { writer.append(.keys(update.derivedKeys)) }
    if let context = update.context { writer.append(.context(context.bytes)) }
    if let growth = update.growth { writer.append(.growth(growth.json.bytes)) }
    if let code = staged.offer.code {
      writer.append(.code(code))
      staged.update.code = [code]
    }
    let receipt = TaskReceipt(first: first, duplicates: staged.offer.count - staged.table.count)
    staged.offer.addition?.receipt = receipt
    let manifest = staged.encoder.bytes(addedAt: staged.addedAt, staged.offer.addition)
    writer.append(.accepted(total: writer.total, manifest: manifest[...]))
  }

  mutating func didCommit(_ staged: StagedOffer) { frontier.commit(staged.update) }

  /// Clears the lane cache, because the truncation may have removed some lanes' records, and discards the staged keys.
  mutating func didTruncate(to mark: LogWriter.Mark) {
    lanes = [:]
    lastLane = nil
    frontier.rollBack()
  }
}
