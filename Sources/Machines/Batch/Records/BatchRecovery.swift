package import Clockwork
import JSON
package import Messages

/// Reads a batch back from its logs: first the log of tasks, then that of results.
///
/// What was never promised (tasks without their `accepted`) is left out; what is damaged costs its own record and no
/// other. Reads no JSON of tasks and results but that of failures, so that ten million take seconds.
package struct BatchRecovery: Sendable {
  /// An attempt that is under way on a node, as far as the log knows, and may have acted.
  package struct Sent: Hashable, Sendable {
    package let shard: UUIDv7
    package let node: String
    /// The `ShardHistory` that can prove that the shard never arrived. Nil also if the log may lack a later intent.
    package internal(set) var history: UInt64?
  }

  package struct Note: Sendable {
    package let index: Int
    package let detail: [UInt8]
  }

  /// Nil where no submission was accepted.
  package private(set) var manifest: BatchManifest?
  package private(set) var table = TaskTable()
  /// Tasks whose record is lost.
  package private(set) var lostTasks: [Int] = []
  /// The end of what was promised in the log of tasks: what is behind it is to be cut off before more is written.
  package private(set) var promisedEnd = 0
  /// An open batch takes no more.
  package private(set) var isClosed = false
  /// The keys of the calls that brought an open batch more tasks, the oldest first.
  package private(set) var additions: [BatchManifest.Addition] = []
  /// The greatest number of a lane.
  package private(set) var lanesWritten: UInt32 = 0
  package private(set) var taskPlaces = SparsePlaces()
  package private(set) var resultPlaces = SparsePlaces()
  /// By index: the `seq` of its result, 0 for none.
  package private(set) var seqs: [UInt32] = []
  package private(set) var expectedResults = ExpectedResults()
  /// The greatest `seq`.
  package private(set) var resultCount = 0
  package private(set) var nodeNames: [UInt16: String] = [:]
  /// The first number of a node that nothing in the log has, whether the name behind it was lost or not: a second node
  /// under a number would get the results of the first one.
  package private(set) var nextNode: UInt16 = 0
  package private(set) var nodeCounts: [String: Int] = [:]
  package private(set) var durations = Histogram()
  package private(set) var errors = ErrorGroups()
  package private(set) var warnings = WarningCounts()
  package private(set) var responses = ResponseCounts()
  package private(set) var retried = 0
  /// Attempts that failed and were not their task's last, the first of them.
  package private(set) var notes: [Note] = []
  /// By index, tasks without a result that are not repeatable and may have begun.
  package private(set) var sent: [UInt32: Sent] = [:]
  /// By index, of tasks without a result that have failed before.
  private(set) var heard: [UInt32: HeardShards] = [:]
  /// By index, tasks whose target wants to be left alone, and until when: milliseconds since 1970.
  package private(set) var pauses: [UInt32: Int64] = [:]
  /// The latest start under each slow rate: the end of its interval, and its length in milliseconds.
  private(set) var paces: [TaskKey: (until: Int64, interval: UInt32)] = [:]
  package private(set) var keyPauses = KeptPauses()
  /// Lives of nodes that ended under tasks, the latest last.
  package private(set) var losses: [JournalRecord.LossRecord] = []
  package private(set) var isCancelled = false
  package private(set) var isPaused = false
  /// Why a coordinator has paused it.
  package private(set) var stopReason: String?
  package private(set) var change = BatchChange()
  /// What its tasks took from pools: as many items a task as it has pools, by index.
  package private(set) var taken: [ItemUse] = []
  /// By index, what became of the items of tasks that have a result, where they were not used.
  package private(set) var itemsEnds: [UInt32: ItemsEnd] = [:]
  /// Tasks that may have been promised behind the last promise that is whole: what is damaged there may have been one.
  package private(set) var unpromisedTasks = 0
  /// Tasks that could not be made of their items, or that a result added and are invalid.
  package private(set) var refusedTasks: [Int] = []
  private(set) var growth = GrowthRecovery()
  /// What was lost, for people; empty for nothing.
  package private(set) var damage: [String] = []

  private var promisedTotal = 0
  private let noteLimit: Int
  /// Failures that are told apart; the others are counted.
  private static let errorsRead = 100_000
  private var lanes: [UInt32: TaskTraits] = [:]
  /// Results of damaged logs that cannot be.
  private var strays = 0
  private var hasMetUnknownTask = false

  /// - Parameter noteLimit: of failed attempts that are remembered.
  init(noteLimit: Int) { self.noteLimit = noteLimit }

  /// Whether a record was ignored, because it is corrupt or is about a task that had not been accepted yet.
  var hasSkippedRecords: Bool { strays > 0 || hasMetUnknownTask }

  // MARK: The log of tasks

  mutating func takeTask(_ payload: ArraySlice<UInt8>, at offset: Int) {
    switch JournalRecord(payload) {
    case .lane(let number, let lane)?:
      lanes[number] = lane
      lanesWritten = max(lanesWritten, number)
    case .task(let task)?: add(task, at: offset, bytes: RecordFrame.headBytes + payload.count)
    case .accepted(let total, let json)?: accept(total, json, through: offset + RecordFrame.headBytes + payload.count)
    case .taken(let first, let width, let items)?: take(items, width, from: Int(first))
    case .keys(let keys)?: growth.take(keys: keys)
    case .context(let json)?: if !growth.take(context: json) { strays += 1 }
    case .growth(let json)?: if !growth.take(growth: json) { strays += 1 }
    case .code(let code)?: growth.take(code)
    case .closed?:
      isClosed = true
      promisedEnd = offset + RecordFrame.headBytes + payload.count
    default: strays += 1
    }
  }

  /// Whether more tasks may come.
  package var isOpen: Bool { manifest?.isOpen == true && !isClosed && !isCancelled }

  private mutating func add(_ task: JournalRecord.TaskRecord, at offset: Int, bytes: Int) {
    guard Int(task.index) >= table.count, let traits = lanes[task.lane] else {
      strays += 1
      return
    }
    fill(upTo: Int(task.index))
    taskPlaces.note(Int(task.index), at: offset)
    expectedResults.append(ExpectedResults.Size(taskBytes: bytes))
    if let key = task.once { growth.take(keys: CollectionOfOne(key)) }
    if task.isRefused { refusedTasks.append(table.count) }
    table.append(
      traits, attempts: Int(task.attempts), repeatable: task.isRepeatable, followsType: task.followsType)
    if task.forbidsHedging { table.forbidHedging(table.count - 1) }
  }

  /// Tasks whose record of what they took is lost stand in between.
  private mutating func take(_ items: [ItemUse], _ width: Int, from first: Int) {
    guard width > 0, taken.count <= first * width else {
      strays += 1
      return
    }
    taken += repeatElement(.none, count: first * width - taken.count)
    taken += items
  }

  /// Tasks that should be there and are not take their places all the same.
  private mutating func fill(upTo count: Int) {
    while table.count < count {
      lostTasks.append(table.count)
      expectedResults.append(ExpectedResults.Size(taskBytes: 0))
      table.append(type: "", repeatable: false)
    }
  }

  private mutating func accept(_ total: Int, _ json: ArraySlice<UInt8>, through end: Int) {
    guard let value = try? JSONValue.parse(json), var manifest = BatchManifest(value) else {
      strays += 1
      return
    }
    fill(upTo: total)
    growth.accept()
    seqs += repeatElement(0, count: max(0, total - seqs.count))
    if let addition = manifest.addition { additions.append(addition) }
    if let added = manifest.addedAt {
      table.acceptLater(from: promisedTotal, by: manifest.age(at: added.milliseconds))
    }
    (manifest.addition, manifest.addedAt) = (nil, nil)
    (self.manifest, promisedTotal, promisedEnd) = (manifest, total, end)
  }

  /// The tasks of a call that was broken off, before anybody was told that it was taken.
  private mutating func dropUnpromised() {
    guard promisedTotal < table.count else { return }
    table.shorten(to: promisedTotal)
    expectedResults.truncate(to: promisedTotal)
    lostTasks.removeAll { $0 >= promisedTotal }
    refusedTasks.removeAll { $0 >= promisedTotal }
    taskPlaces.cut(at: promisedEnd)
  }

  /// - Parameter scanner: what read the log, at its end.
  mutating func endTasks(_ scanner: RecordScanner) {
    note(scanner, in: "tasks.log")
    if scanner.damageEnd > promisedEnd {
      unpromisedTasks = table.count - promisedTotal + scanner.damagedBytes / RecordFrame.headBytes
    }
    dropUnpromised()
    if !lostTasks.isEmpty {
      damage.append("\(lostTasks.count) tasks are lost, the first of them \(lostTasks[0])")
    }
    seqs.removeLast(seqs.count - table.count)
    guard let width = manifest?.joining?.sources.count else { return }
    let count = table.count * width
    if taken.count > count { taken.removeLast(taken.count - count) }
    taken += repeatElement(.none, count: count - taken.count)
  }

  // MARK: The log of results

  mutating func takeResult(_ payload: ArraySlice<UInt8>, at offset: Int) {
    switch JournalRecord(payload) {
    case .node(let number, let name)?:
      nodeNames[number] = name
      noteNode(number)
    case .result(let result)?: add(result, at: offset, bytes: RecordFrame.headBytes + payload.count)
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
        strays += 1
        return
      }
      change.merge(later)
      if later.doubt != nil { distrustIntents() }
      // The record of the pause follows, and may be lost.
      if later.doubt?.decision == .pending { isPaused = true }
    case .lost(let loss)?: losses.append(loss)
    case .growth(let json)?: if !growth.take(revocation: json, after: resultCount) { strays += 1 }
    case .paused(let index, let until)?:
      guard isAccepted(Int(index)) else { return }
      pauses[index] = until
      if let key = table.target(of: Int(index)).key { keyPauses.add(key, until: Timestamp(milliseconds: until)) }
    case .paced(let index, let until, let interval)?:
      guard isAccepted(Int(index)), let key = table.target(of: Int(index)).subject else { return }
      paces[key] = (until, interval)
      keyPauses.add(key, until: Timestamp(milliseconds: until), interval: .milliseconds(interval))
    default: strays += 1
    }
  }

  private mutating func isAccepted(_ index: Int) -> Bool {
    if index >= seqs.count { hasMetUnknownTask = true }
    return index < seqs.count
  }

  private mutating func addAttempt(of index: Int, counted: UInt16, _ detail: [UInt8]) {
    let note = AttemptNote(detail)
    if let shard = note?.shard {
      heard[UInt32(index), default: HeardShards()].add(shard, endsAttempt: counted > table.attempts(of: index))
    }
    if note?.error["code"]?.string == ErrorCode.timeout.rawValue { table.forbidHedging(index) }
    retried += 1
    sent[UInt32(index)] = nil
    table.markMayHaveActed(index)
    table.restore(index, as: .queued, attempts: counted)
    if notes.count < noteLimit { notes.append(Note(index: index, detail: detail)) }
  }

  /// The first result of a task counts.
  private mutating func add(_ result: JournalRecord.ResultRecord, at offset: Int, bytes: Int) {
    let index = Int(result.index)
    guard isAccepted(index), seqs[index] == 0, Int(result.seq) > resultCount else {
      strays += 1
      return
    }
    resultPlaces.note(Int(result.seq), at: offset)
    resultCount = Int(result.seq)
    seqs[index] = result.seq
    expectedResults.finish(CollectionOfOne(result.index), recordBytes: bytes)
    sent[result.index] = nil
    growth.take(result)
    if !heard.isEmpty { heard[result.index] = nil }
    if result.itemsEnd != .used { itemsEnds[result.index] = result.itemsEnd }
    table.restore(index, as: result.status, attempts: result.attempts)
    if result.status != .ok { noteFailure(result) }
    warnings.add(ofResult: result.line)
    responses.add(result)
    guard let number = result.node else { return }
    noteNode(number)
    nodeCounts[name(ofNode: number, in: result), default: 0] += 1
    if result.attempts > 0 { durations.record(result.durationMicroseconds) }
  }

  private mutating func noteFailure(_ result: JournalRecord.ResultRecord) {
    guard errors.count < Self.errorsRead else { return errors.addOther() }
    guard let line = try? JSONValue.parse(result.line), let manifest else { return }
    errors.add(result: line, of: manifest.createdAt)
  }

  private mutating func noteNode(_ number: UInt16) { nextNode = max(nextNode, number == .max ? .max : number + 1) }

  /// Where the record with the name is lost, the result's own line has it.
  private mutating func name(ofNode number: UInt16, in result: JournalRecord.ResultRecord) -> String {
    if let name = nodeNames[number] { return name }
    guard let name = (try? JSONValue.parse(result.line))?["node"]?.string else { return "?" }
    nodeNames[number] = name
    return name
  }

  mutating func endResults(_ scanner: RecordScanner) {
    note(scanner, in: "results.log")
    growth.endResults(through: resultCount)
    if strays > 0 { damage.append("\(strays) records are out of place") }
    if strays > 0 || !scanner.damage.isEmpty { distrustIntents() }
  }

  /// The tasks may have been sent again since, by another coordinator or under a record that is lost.
  private mutating func distrustIntents() {
    sent = sent.mapValues { Sent(shard: $0.shard, node: $0.node) }
  }

  private mutating func note(_ scanner: RecordScanner, in log: String) {
    guard let first = scanner.damage.first else { return }
    damage.append("\(scanner.damagedBytes) bytes of \(log) are corrupt, starting at byte \(first.offset)")
  }
}
