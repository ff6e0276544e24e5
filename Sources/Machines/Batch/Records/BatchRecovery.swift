package import Clockwork
import JSON
package import Messages

/// Rebuilds a batch from the journal: first from its task log, then from its result log.
///
/// Tasks that no `accepted` record follows were never acknowledged to the client, and are dropped. Corruption loses
/// only the affected records. Of the tasks and results, only failures are parsed as JSON, so ten million tasks take
/// seconds.
///
/// An open batch accepts more tasks after its submission. A pool is a collection of input values (items) from which
/// tasks are built. A result's `seq` is its sequence number, counting from 1.
package struct BatchRecovery: Sendable {
  /// An attempt that, according to the log, is in progress on a node and may have had side effects.
  package struct Sent: Hashable, Sendable {
    package let shard: UUIDv7
    package let node: String
    /// The ID of the node's `ShardHistory` (its record of accepted shards), which can prove that the shard never
    /// arrived. Nil if the node has none, or if the task may have been sent again without a record in this log.
    package internal(set) var history: UInt64?
  }

  /// A failed attempt of the task at `index`. `detail` is an encoded `AttemptNote`.
  package struct Note: Sendable {
    package let index: Int
    package let detail: [UInt8]
  }

  /// Nil if no submission was accepted.
  package private(set) var manifest: BatchManifest?
  /// The recovered state of each task, in the form that the scheduler uses.
  package private(set) var table = TaskTable()
  /// Tasks whose record is lost.
  package private(set) var lostTasks: [Int] = []
  /// The offset at which the acknowledged records of the task log end. The log must be truncated here before more is
  /// written.
  package private(set) var committedEnd = 0
  /// Whether an open batch has been closed to new tasks.
  package private(set) var isClosed = false
  /// The idempotency keys of the requests that added tasks to an open batch, oldest first.
  package private(set) var additions: [BatchManifest.Addition] = []
  /// The highest lane number in the log. A lane is a group of tasks with the same scheduling properties.
  package private(set) var lastLaneNumber: UInt32 = 0
  /// Sparse indexes from record numbers to offsets in the two logs.
  package private(set) var taskOffsets = SparseIndex()
  package private(set) var resultOffsets = SparseIndex()
  /// For each task index, the `seq` of the task's result, or 0 if it has none.
  package private(set) var seqs: [UInt32] = []
  /// An estimate of the journal space that the unfinished tasks' results will need.
  package private(set) var expectedResults = ExpectedResults()
  /// The greatest `seq`.
  package private(set) var resultCount = 0
  /// Node names, by the number that result records use for them.
  package private(set) var nodeNames: [UInt16: String] = [:]
  /// The lowest node number above all those in the log, including numbers whose name record is lost. Reusing a number
  /// would attribute the first node's results to a second node.
  package private(set) var nextNode: UInt16 = 0
  /// The number of results from each node.
  package private(set) var nodeCounts: [String: Int] = [:]
  package private(set) var durations = Histogram()
  package private(set) var errors = ErrorGroups()
  package private(set) var warnings = WarningCounts()
  package private(set) var responses = ResponseCounts()
  /// The number of failed attempts that did not end their task.
  package private(set) var retried = 0
  /// The first `noteLimit` failed attempts that were followed by a retry.
  package private(set) var notes: [Note] = []
  /// The unfinished, non-repeatable tasks that may have started, by index.
  package private(set) var sent: [UInt32: Sent] = [:]
  /// For each unfinished task that has failed before, the shards whose failure reports are already in the log. A node
  /// may send such a report again after a restart, and it must not count twice.
  private(set) var reportedShards: [UInt32: ReportedShards] = [:]
  /// For each task whose target requested a pause with `Retry-After`, the end of the pause in milliseconds since 1970.
  package private(set) var pauses: [UInt32: Int64] = [:]
  /// For each rate limit key with a long interval between starts, the end and the length of its latest interval, in
  /// milliseconds.
  private(set) var paces: [TaskKey: (until: Int64, interval: UInt32)] = [:]
  /// The contents of `pauses` and `paces` by rate limit key, in the form that is stored when the batch ends.
  package private(set) var keyPauses = StoredPauses()
  /// Node failures that interrupted tasks, oldest first.
  package private(set) var losses: [JournalRecord.LossRecord] = []
  package private(set) var isCancelled = false
  /// Whether the whole batch is paused. This is unrelated to `pauses`, which servers request.
  package private(set) var isPaused = false
  /// The reason why the batch is paused, if a coordinator paused it rather than a client.
  package private(set) var stopReason: String?
  /// The settings that were changed after submission, merged.
  package private(set) var change = BatchChange()
  /// The pool items that the tasks took, in task order. Each task has one entry per pool.
  package private(set) var takenItems: [ItemUse] = []
  /// Whether each finished task used up its pool items or returned them, by task index. The outcome `used` is omitted.
  package private(set) var itemOutcomes: [UInt32: ItemOutcome] = [:]
  /// An upper bound on the tasks after the last intact `accepted` record that may have been acknowledged. It is nonzero
  /// only if that part of the log is corrupt, because the corrupt bytes may have held another `accepted` record.
  package private(set) var maxLostTailTasks = 0
  /// Invalid tasks, which were built from unsuitable pool items or added by a result.
  package private(set) var invalidTasks: [Int] = []
  /// Recovers the state of child tasks, which are tasks that a result adds to its own batch.
  private(set) var growth = GrowthRecovery()
  /// Human-readable descriptions of lost data. Empty if nothing was lost.
  package private(set) var corruptionReports: [String] = []

  /// The number of tasks that the latest `accepted` record covers. Committed and accepted mean the same in this file.
  private var committedTaskCount = 0
  private let noteLimit: Int
  /// The maximum number of failures that are parsed and grouped. Further failures are only counted.
  private static let maxParsedErrors = 100_000
  /// The scheduling properties of each lane, by lane number.
  private var lanes: [UInt32: TaskTraits] = [:]
  /// The number of records that were ignored because they are invalid or inconsistent with earlier records.
  private var invalidRecordCount = 0
  /// Whether a record of the result log referred to a task that had not been accepted.
  private var hasSeenUnknownTask = false

  /// - Parameter noteLimit: the maximum number of failed attempts to keep in `notes`.
  init(noteLimit: Int) { self.noteLimit = noteLimit }

  /// Whether a record was ignored, because it is corrupt or is about a task that had not been accepted yet.
  var hasSkippedRecords: Bool { invalidRecordCount > 0 || hasSeenUnknownTask }

  // MARK: The task log

  mutating func applyTaskRecord(_ payload: ArraySlice<UInt8>, at offset: Int) {
    switch JournalRecord(payload) {
    case .lane(let number, let lane)?:
      lanes[number] = lane
      lastLaneNumber = max(lastLaneNumber, number)
    case .task(let task)?: add(task, at: offset, bytes: RecordFrame.headerBytes + payload.count)
    case .accepted(let total, let json)?: accept(total, json, through: offset + RecordFrame.headerBytes + payload.count)
    case .taken(let first, let width, let items)?: appendTakenItems(items, width, from: Int(first))
    case .keys(let keys)?: growth.apply(keys: keys)
    case .context(let json)?: if !growth.apply(context: json) { invalidRecordCount += 1 }
    case .growth(let json)?: if !growth.apply(growth: json) { invalidRecordCount += 1 }
    case .code(let code)?: growth.apply(code)
    case .closed?:
      isClosed = true
      committedEnd = offset + RecordFrame.headerBytes + payload.count
    default: invalidRecordCount += 1
    }
  }

  /// Whether more tasks may come.
  package var isOpen: Bool { manifest?.isOpen == true && !isClosed && !isCancelled }

  private mutating func add(_ task: JournalRecord.TaskRecord, at offset: Int, bytes: Int) {
    guard Int(task.index) >= table.count, let traits = lanes[task.lane] else {
      invalidRecordCount += 1
      return
    }
    fill(upTo: Int(task.index))
    taskOffsets.add(Int(task.index), at: offset)
    expectedResults.append(ExpectedResults.Size(taskBytes: bytes))
    growth.apply(task)
    if task.isRefused { invalidTasks.append(table.count) }
    table.append(
      traits, attempts: Int(task.attempts), repeatable: task.isRepeatable, followsType: task.followsType)
    if task.forbidsHedging { table.forbidHedging(table.count - 1) }
  }

  /// Appends the pool items of the tasks from `first` on. Earlier tasks whose `taken` record is lost get placeholders.
  private mutating func appendTakenItems(_ items: [ItemUse], _ itemsPerTask: Int, from first: Int) {
    guard itemsPerTask > 0, takenItems.count <= first * itemsPerTask else {
      invalidRecordCount += 1
      return
    }
    takenItems += repeatElement(.none, count: first * itemsPerTask - takenItems.count)
    takenItems += items
  }

  /// Appends placeholders for tasks whose records are missing, so that later tasks keep their indexes.
  private mutating func fill(upTo count: Int) {
    while table.count < count {
      lostTasks.append(table.count)
      expectedResults.append(ExpectedResults.Size(taskBytes: 0))
      table.append(type: "", repeatable: false)
    }
  }

  /// Applies an `accepted` record, which commits the first `total` tasks. `json` is the batch's manifest.
  private mutating func accept(_ total: Int, _ json: ArraySlice<UInt8>, through end: Int) {
    guard let value = try? JSONValue.parse(json), var manifest = BatchManifest(value) else {
      invalidRecordCount += 1
      return
    }
    fill(upTo: total)
    growth.accept()
    seqs += repeatElement(0, count: max(0, total - seqs.count))
    if let addition = manifest.addition { additions.append(addition) }
    if let added = manifest.addedAt {
      table.recordLateArrival(from: committedTaskCount, by: manifest.age(at: added.milliseconds))
    }
    manifest.addition = nil
    manifest.addedAt = nil
    self.manifest = manifest
    committedTaskCount = total
    committedEnd = end
  }

  /// Drops the tasks of a request that was interrupted before it was acknowledged.
  private mutating func dropUncommitted() {
    guard committedTaskCount < table.count else { return }
    table.truncate(to: committedTaskCount)
    expectedResults.truncate(to: committedTaskCount)
    lostTasks.removeAll { $0 >= committedTaskCount }
    invalidTasks.removeAll { $0 >= committedTaskCount }
    taskOffsets.truncate(at: committedEnd)
  }

  /// Finishes reading the task log, and drops the tasks that were never accepted.
  ///
  /// - Parameter scanner: the scanner that read the task log, after it has finished.
  mutating func endTasks(_ scanner: RecordScanner) {
    recordCorruption(scanner, in: "tasks.log")
    if scanner.corruptionEnd > committedEnd {
      // The uncommitted tasks that are intact, plus the most records that could fit in the corrupt bytes.
      maxLostTailTasks = table.count - committedTaskCount + scanner.corruptBytes / RecordFrame.headerBytes
    }
    dropUncommitted()
    if !lostTasks.isEmpty {
      corruptionReports.append("\(lostTasks.count) tasks are lost, the first of them \(lostTasks[0])")
    }
    seqs.removeLast(seqs.count - table.count)
    // Trim or pad `takenItems` to exactly one entry per task and pool.
    guard let itemsPerTask = manifest?.poolJoin?.sources.count else { return }
    let count = table.count * itemsPerTask
    if takenItems.count > count { takenItems.removeLast(takenItems.count - count) }
    takenItems += repeatElement(.none, count: count - takenItems.count)
  }

  // MARK: The result log

  mutating func applyResultRecord(_ payload: ArraySlice<UInt8>, at offset: Int) {
    switch JournalRecord(payload) {
    case .node(let number, let name)?:
      nodeNames[number] = name
      reserveNodeNumber(number)
    case .result(let result)?: add(result, at: offset, bytes: RecordFrame.headerBytes + payload.count)
    case .attempt(let index, let attempts, let detail)?:
      if isAccepted(index), seqs[index] == 0 { addAttempt(of: index, counted: attempts, Array(detail)) }
    case .sent(let shard, let node, let indexes, let history)?:
      for index in indexes where isAccepted(Int(index)) && seqs[Int(index)] == 0 {
        sent[index] = Sent(shard: shard, node: node, history: history)
      }
    case .returned(let indexes)?: for index in indexes { sent[index] = nil }
    case .cancelled?: isCancelled = true
    case .suspended(let isPaused, let reason)?:
      self.isPaused = isPaused
      stopReason = reason
    case .changed(let json)?:
      guard let value = try? JSONValue.parse(json), let later = try? BatchChange(value) else {
        invalidRecordCount += 1
        return
      }
      change.merge(later)
      // `doubt` is set if another coordinator may have run some of the batch's tasks.
      if later.doubt != nil { invalidateDeliveryProofs() }
      // A pending operator decision implies a pause. The pause has its own record after this one, which may be lost.
      if later.doubt?.decision == .pending { isPaused = true }
    case .lost(let loss)?: losses.append(loss)
    case .growth(let json)?: if !growth.apply(revocation: json, after: resultCount) { invalidRecordCount += 1 }
    case .paused(let index, let until)?:
      guard isAccepted(Int(index)) else { return }
      pauses[index] = until
      if let key = table.target(of: Int(index)).key { keyPauses.add(key, until: Timestamp(milliseconds: until)) }
    case .paced(let index, let until, let interval)?:
      guard isAccepted(Int(index)), let key = table.target(of: Int(index)).effectiveKey else { return }
      paces[key] = (until, interval)
      keyPauses.add(key, until: Timestamp(milliseconds: until), interval: .milliseconds(interval))
    default: invalidRecordCount += 1
    }
  }

  /// Whether the task is committed. Also sets `hasSeenUnknownTask` if it is not.
  private mutating func isAccepted(_ index: Int) -> Bool {
    if index >= seqs.count { hasSeenUnknownTask = true }
    return index < seqs.count
  }

  /// Applies a failed attempt. `counted` is the number of attempts counted against the task so far.
  private mutating func addAttempt(of index: Int, counted: UInt16, _ detail: [UInt8]) {
    let note = AttemptNote(detail)
    if let shard = note?.shard {
      reportedShards[UInt32(index), default: ReportedShards()].add(
        shard, endsAttempt: counted > table.attempts(of: index))
    }
    // A task that has timed out is not hedged (duplicated on a second node), because it may time out again.
    if note?.error["code"]?.string == ErrorCode.timeout.rawValue { table.forbidHedging(index) }
    retried += 1
    sent[UInt32(index)] = nil
    table.markMayHaveActed(index)
    table.restore(index, as: .queued, attempts: counted)
    if notes.count < noteLimit { notes.append(Note(index: index, detail: detail)) }
  }

  /// Applies a result. Only the first result of each task counts.
  private mutating func add(_ result: JournalRecord.ResultRecord, at offset: Int, bytes: Int) {
    let index = Int(result.index)
    guard isAccepted(index), seqs[index] == 0, Int(result.seq) > resultCount else {
      invalidRecordCount += 1
      return
    }
    resultOffsets.add(Int(result.seq), at: offset)
    resultCount = Int(result.seq)
    seqs[index] = result.seq
    expectedResults.finish(CollectionOfOne(result.index), recordBytes: bytes)
    sent[result.index] = nil
    growth.apply(result)
    if !reportedShards.isEmpty { reportedShards[result.index] = nil }
    if result.itemOutcome != .used { itemOutcomes[result.index] = result.itemOutcome }
    table.restore(index, as: result.status, attempts: result.attempts)
    if result.status != .ok { recordFailure(result) }
    warnings.add(ofResult: result.line)
    responses.add(result)
    guard let number = result.node else { return }
    reserveNodeNumber(number)
    nodeCounts[name(ofNode: number, in: result), default: 0] += 1
    if result.attempts > 0 { durations.record(result.durationMicroseconds) }
  }

  private mutating func recordFailure(_ result: JournalRecord.ResultRecord) {
    guard errors.count < Self.maxParsedErrors else { return errors.addUngrouped() }
    guard let line = try? JSONValue.parse(result.line), let manifest else { return }
    errors.add(result: line, of: manifest.createdAt)
  }

  private mutating func reserveNodeNumber(_ number: UInt16) {
    nextNode = max(nextNode, number == .max ? .max : number + 1)
  }

  /// The node's name. If the record with the name is lost, the name is read from the result's JSON line.
  private mutating func name(ofNode number: UInt16, in result: JournalRecord.ResultRecord) -> String {
    if let name = nodeNames[number] { return name }
    guard let name = (try? JSONValue.parse(result.line))?["node"]?.string else { return "?" }
    nodeNames[number] = name
    return name
  }

  /// Finishes reading the result log, and reports any corruption.
  mutating func endResults(_ scanner: RecordScanner) {
    recordCorruption(scanner, in: "results.log")
    growth.endResults(through: resultCount)
    if invalidRecordCount > 0 { corruptionReports.append("\(invalidRecordCount) records are out of place") }
    if invalidRecordCount > 0 || !scanner.corruptRanges.isEmpty { invalidateDeliveryProofs() }
  }

  /// Removes the history IDs from `sent`. Normally, a node that proves that it never received a shard also proves that
  /// the shard's tasks did not run. That is no longer true if the tasks may have been sent a second time, either by
  /// another coordinator or with a `sent` record that is lost.
  private mutating func invalidateDeliveryProofs() {
    sent = sent.mapValues { Sent(shard: $0.shard, node: $0.node) }
  }

  private mutating func recordCorruption(_ scanner: RecordScanner, in log: String) {
    guard let first = scanner.corruptRanges.first else { return }
    corruptionReports.append("\(scanner.corruptBytes) bytes of \(log) are corrupt, starting at byte \(first.offset)")
  }
}
