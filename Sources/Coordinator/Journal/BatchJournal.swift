import Batch
import Clockwork
import JSON

/// One batch in the journal. Tasks are numbered from 0 by their index, results from 1 by their `seq`.
///
/// Memory holds four bytes a task (the `seq` of its result) and a place for each 8 KiB of a log; of a batch that has
/// ended, nothing until it is read.
/// Guarded by: the loop's thread.
final class BatchJournal {
  let id: UUIDv7
  let engine: any JournalEngine
  let tasks: JournalLog
  let results: JournalLog
  /// Told when a batch that has ended holds its index again.
  var onIndexed: (BatchJournal) -> Void = { _ in }
  /// Told how many results are damaged of a batch that has ended.
  var onLostResults: (UUIDv7, Int) -> Void = { _, _ in }
  /// The same of its tasks, and the first of those.
  var onLostTasks: (UUIDv7, _ count: Int, _ first: Int) -> Void = { _, _, _ in }
  /// By `seq`, the tasks whose results are. Which one had which nobody knows: they are told in their order.
  var lostResults: [Int: Int] = [:]
  /// Whether the batch has ended, and whether its logs were read once more since: then what is damaged is known.
  private var hasEnded = false
  private var isReread = false
  /// Whether its logs need not be read to know what of them is damaged: they were, or this process wrote them.
  var isChecked = true
  /// What was to be in it and was lost before it began, for people; nil for nothing.
  var missing: String?
  private(set) var taskCount = 0
  /// The last result's `seq`.
  private(set) var resultCount = 0
  @exclusivity(unchecked) var taskPlaces = SparsePlaces()
  /// Where those stand that follow what was read last: mostly they are read next.
  var nextTask: SparsePlaces.Place?
  var nextResult: SparsePlaces.Place?
  var index: ResultIndex
  private var lanes: [TaskTraits: UInt32] = [:]
  private var nodes: [String: UInt16] = [:]
  private var nextNode: UInt16 = 0
  /// The last ones that were looked up: mostly the next ones, too.
  private var lastLane: (lane: TaskTraits, number: UInt32)?
  private var lastNode: (name: String, number: UInt16)?
  private var lanesWritten: UInt32 = 0
  /// What was appended and is not handed to the engine yet: in pieces, for a record is small.
  @exclusivity(unchecked) private var taskWriter = RecordWriter()
  private var resultWriter = RecordWriter()
  /// Where the engine's logs end; nil when the engine is to be asked.
  private var taskEnd: Int?
  private var resultEnd: Int?

  /// What a reader needs to find results.
  enum ResultIndex {
    case known(seqs: [UInt32], places: SparsePlaces)
    /// To be read from the logs when somebody asks; those who wait.
    case unknown(waiting: [() -> Void])
  }

  init(_ id: UUIDv7, _ engine: any JournalEngine) {
    (self.id, self.engine) = (id, engine)
    tasks = JournalLog(batch: id, kind: .tasks)
    results = JournalLog(batch: id, kind: .results)
    index = .known(seqs: [], places: SparsePlaces())
    engine.create(tasks)
    engine.create(results)
  }

  /// One that the engine has.
  init(_ id: UUIDv7, _ engine: any JournalEngine, _ recovery: consuming BatchRecovery) {
    (self.id, self.engine) = (id, engine)
    tasks = JournalLog(batch: id, kind: .tasks)
    results = JournalLog(batch: id, kind: .results)
    taskCount = recovery.table.count
    resultCount = recovery.resultCount
    taskPlaces = recovery.taskPlaces
    lanesWritten = recovery.lanesWritten
    for (number, name) in recovery.nodeNames { nodes[name] = number }
    nextNode = recovery.nextNode
    index = .known(seqs: recovery.seqs, places: recovery.resultPlaces)
  }

  init(_ id: UUIDv7, _ engine: any JournalEngine, ended outcome: BatchOutcome) {
    (self.id, self.engine) = (id, engine)
    tasks = JournalLog(batch: id, kind: .tasks)
    results = JournalLog(batch: id, kind: .results)
    taskCount = outcome.progress.counts.total
    resultCount = outcome.resultCount
    index = .unknown(waiting: [])
    isChecked = false
  }

  // MARK: Appending

  /// - Parameter isRefused: it is never sent, for it could not be made of its items.
  func appendTask(_ spec: TaskSpec, isRefused: Bool = false) {
    let number: UInt32
    if let lastLane, lastLane.lane == spec.traits {
      number = lastLane.number
    } else {
      number = lanes[spec.traits] ?? add(spec.traits)
      lastLane = (spec.traits, number)
    }
    taskPlaces.note(taskCount, at: end(of: tasks, &taskEnd) + taskWriter.bytes.count)
    JournalRecord.task(
      JournalRecord.TaskRecord(
        index: UInt32(taskCount), lane: number, attempts: UInt16(clamping: spec.attempts),
        isRepeatable: spec.isRepeatable, followsType: spec.followsType, isRefused: isRefused,
        concernsCoordinator: spec.concernsCoordinator, forbidsHedging: spec.forbidsHedging,
        id: spec.id?.bytes ?? [], bytes: spec.bytes)
    ).write(into: &taskWriter)
    taskCount += 1
    if taskWriter.bytes.count >= JournalLimits.pieceBytes { flushTasks() }
  }

  private func add(_ lane: TaskTraits) -> UInt32 {
    // What is forgotten is written once more.
    if lanes.count >= JournalLimits.lanesRemembered { lanes = [:] }
    lanesWritten += 1
    lanes[lane] = lanesWritten
    JournalRecord.lane(number: lanesWritten, lane).write(into: &taskWriter)
    return lanesWritten
  }

  /// Appends what tasks took from pools, the first of them with this index.
  func appendTaken(_ tasks: some Collection<[ItemUse]>, first: Int) {
    guard let width = tasks.first?.count else { return }
    JournalRecord.taken(first: UInt32(first), width: width, items: tasks.flatMap(\.self)).write(into: &taskWriter)
  }

  /// All tasks so far are the batch's.
  func accept(_ manifest: BatchManifest) {
    JournalRecord.accepted(total: taskCount, manifest: manifest.bytes[...]).write(into: &taskWriter)
    flushTasks()
  }

  /// An open batch takes no more.
  func appendClosed() {
    JournalRecord.closed.write(into: &taskWriter)
    flushTasks()
  }

  /// Where the log of tasks stands.
  struct TaskMark {
    let count: Int
    fileprivate let offset: Int
  }

  func markTasks() -> TaskMark {
    flushTasks()
    return TaskMark(count: taskCount, offset: engine.end(of: tasks))
  }

  /// Takes back what was appended to the log of tasks since; calls `then` once no later coordinator can find it.
  func cutTasks(to mark: TaskMark, _ then: @escaping () -> Void) {
    flushTasks()
    guard engine.end(of: tasks) > mark.offset else { return then() }
    taskCount = mark.count
    taskPlaces.cut(at: mark.offset)
    nextTask = nil
    // Some of them may have been written behind the mark.
    lanes = [:]
    lastLane = nil
    taskEnd = nil
    engine.cut(tasks, at: mark.offset, then)
  }

  /// Appends the results of tasks that have none.
  func append(_ written: ResultRecords.Written, of ends: [TaskEnd]) {
    flushResults()
    noteResults(of: ends, at: written.places)
    engine.append(written.bytes, to: results)
    resultEnd = nil
  }

  /// The number of the node that gave a result, whose name stands in the log from here on.
  func nodeNumber(of end: TaskEnd) -> UInt16? { end.node.map(number) }

  /// They come next in the log, each at its place behind what is there.
  private func noteResults(of ends: [TaskEnd], at offsets: [Int]) {
    guard case .known(var seqs, var places) = index else { preconditionFailure("a result for a batch that has ended") }
    index = .unknown(waiting: [])
    if seqs.count < taskCount { seqs += Array(repeating: 0, count: taskCount - seqs.count) }
    let start = end(of: results, &resultEnd)
    for (end, offset) in zip(ends, offsets) {
      precondition(seqs[end.index] == 0, "a second result for task \(end.index)")
      resultCount += 1
      seqs[end.index] = UInt32(resultCount)
      places.note(resultCount, at: start + offset)
    }
    index = .known(seqs: seqs, places: places)
  }

  private func number(ofNode name: String) -> UInt16 {
    if let lastNode, lastNode.name == name { return lastNode.number }
    let number = nodes[name] ?? add(node: name)
    lastNode = (name, number)
    return number
  }

  private func add(node name: String) -> UInt16 {
    // Names beyond that are told in the results themselves; only the counts of a restarted coordinator lack them.
    guard nextNode < UInt16.max else { return .max }
    let number = nextNode
    nextNode += 1
    nodes[name] = number
    JournalRecord.node(number: number, name: name).write(into: &resultWriter)
    return number
  }

  /// Appends an attempt that was not its task's last. It is durable with the next result or intent of the batch, not
  /// by itself: a coordinator that is killed before that makes the attempt again and tells of one less.
  ///
  /// - Parameters:
  ///   - counted: attempts of the task that count now.
  ///   - detail: JSON.
  func appendAttempt(of index: Int, counted: Int, detail: [UInt8]) {
    JournalRecord.attempt(index: index, attempts: UInt16(clamping: counted), detail: detail[...])
      .write(into: &resultWriter)
  }

  /// Appends that these tasks, which are not repeatable, go to a node.
  func appendSent(_ indexes: [UInt32], shard: UUIDv7, node: String) {
    JournalRecord.sent(shard: shard, node: node, indexes: indexes).write(into: &resultWriter)
  }

  /// Appends that tasks which were sent have surely not begun.
  func appendReturned(_ indexes: [UInt32]) { JournalRecord.returned(indexes: indexes).write(into: &resultWriter) }

  /// Appends that a node went down with tasks.
  func appendLost(_ loss: JournalRecord.LossRecord) { JournalRecord.lost(loss).write(into: &resultWriter) }

  func appendPaused(_ index: Int, until: Timestamp, interval: Duration?) {
    let (index, until) = (UInt32(index), until.milliseconds)
    let paced = interval.map { JournalRecord.paced(index: index, until: until, interval: UInt32($0.inMilliseconds)) }
    (paced ?? .paused(index: index, until: until)).write(into: &resultWriter)
  }

  func append(isPaused: Bool) { JournalRecord.suspended(isPaused).write(into: &resultWriter) }
  func append(_ change: BatchChange) { JournalRecord.changed(change.bytes[...]).write(into: &resultWriter) }
  func appendCancelled() { JournalRecord.cancelled.write(into: &resultWriter) }

  /// Appends how the batch ended, and lets go of what only a running one needs.
  func end(_ manifest: BatchManifest, _ outcome: BatchOutcome, _ then: @escaping () -> Void) {
    hasEnded = true
    flushResults()
    let log = JournalLog(batch: id, kind: .ended)
    engine.makeDurable(results) { [self] in
      engine.create(log)
      engine.append(EndedBatch.record(manifest, outcome), to: log)
      engine.makeDurable(log, then)
    }
    (lanes, nodes, lastLane, lastNode) = ([:], [:], nil, nil)
    onIndexed(self)
  }

  /// Appends where the callback of a batch that has ended stands.
  func append(_ callback: CallbackState, _ then: @escaping () -> Void) {
    let log = JournalLog(batch: id, kind: .ended)
    engine.append(EndedBatch.record(callback), to: log)
    engine.makeDurable(log, then)
  }

  /// Of an ended batch a result did not come that must be there.
  ///
  /// - Returns: whether to ask again: the logs are read anew then, and tell what is damaged.
  func missesResult() -> Bool {
    guard hasEnded, !isReread else { return false }
    isReread = true
    forgetIndex()
    return true
  }

  // MARK: Durability

  func makeTasksDurable(_ then: @escaping () -> Void) {
    flushTasks()
    engine.makeDurable(tasks, then)
  }

  func makeResultsDurable(_ then: @escaping () -> Void) {
    flushResults()
    engine.makeDurable(results, then)
  }

  func flushTasks() { flush(&taskWriter, to: tasks, &taskEnd) }
  func flushResults() { flush(&resultWriter, to: results, &resultEnd) }

  private func end(of log: JournalLog, _ known: inout Int?) -> Int {
    if let known { return known }
    let end = engine.end(of: log)
    known = end
    return end
  }

  private func flush(_ writer: inout RecordWriter, to log: JournalLog, _ end: inout Int?) {
    guard !writer.bytes.isEmpty else { return }
    engine.append(writer.bytes, to: log)
    end = nil
    writer.bytes.removeAll(keepingCapacity: writer.bytes.count < 2 * JournalLimits.pieceBytes)
  }

  /// Bytes that wait for the disk.
  var pendingBytes: Int { engine.pendingBytes(of: tasks) + engine.pendingBytes(of: results) }
}
