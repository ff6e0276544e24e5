import Batch
import Clockwork
import JSON

/// The index of one batch's logs. Tasks are numbered from 0 by their index, results from 1 by their `seq`.
///
/// Memory holds five bytes a task (the `seq` and the expected size of its result) and the `SparsePlaces` of each log.
/// A finished batch uses no memory for these until it is read.
/// Guarded by: the loop's thread.
final class BatchJournal: LogIndex {
  let id: UUIDv7
  let engine: any JournalEngine
  let tasks: LogID
  let results: LogID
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
  /// Until the submission is complete, its tasks go to the engine from here; afterwards the journal machine writes.
  @exclusivity(unchecked) private var draft: TaskLog
  weak var writer: JournalWriter?
  /// Empty once the batch has ended.
  let account = StorageAccount()
  @exclusivity(unchecked) private var expectedResults = ExpectedResults()

  /// What a reader needs to find results.
  enum ResultIndex {
    case known(seqs: [UInt32], places: SparsePlaces)
    /// To be read from the logs when somebody asks; those who wait.
    case unknown(waiting: [() -> Void])
  }

  init(_ id: UUIDv7, _ engine: any JournalEngine) {
    (self.id, self.engine, draft) = (id, engine, TaskLog(id))
    tasks = LogID(id, .tasks)
    results = LogID(id, .results)
    index = .known(seqs: [], places: SparsePlaces())
    engine.create(tasks)
    engine.create(results)
    updateAccount(storing: CoordinatorLimits.batchBytes)
  }

  /// One that the engine has.
  init(_ id: UUIDv7, _ engine: any JournalEngine, _ recovery: consuming BatchRecovery) {
    (self.id, self.engine, draft) = (id, engine, TaskLog(id))
    tasks = LogID(id, .tasks)
    results = LogID(id, .results)
    taskCount = recovery.table.count
    resultCount = recovery.resultCount
    taskPlaces = recovery.taskPlaces
    expectedResults = recovery.expectedResults
    index = .known(seqs: recovery.seqs, places: recovery.resultPlaces)
    updateAccount(storing: CoordinatorLimits.batchBytes + engine.end(of: tasks) + engine.end(of: results))
  }

  init(_ id: UUIDv7, _ engine: any JournalEngine, ended outcome: BatchOutcome) {
    (self.id, self.engine, draft) = (id, engine, TaskLog(id))
    tasks = LogID(id, .tasks)
    results = LogID(id, .results)
    taskCount = outcome.progress.counts.total
    resultCount = outcome.resultCount
    index = .unknown(waiting: [])
    isChecked = false
  }

  // MARK: While it is submitted

  /// - Returns: false for a duplicate.
  @discardableResult
  func appendTask(_ spec: TaskSpec) -> Bool {
    let duplicates = draft.duplicates
    if let chunk = draft.append(spec) { append(chunk) }
    return draft.duplicates == duplicates
  }

  func inherit(_ record: JournalRecord) {
    if let chunk = draft.inherit(record) { append(chunk) }
  }

  /// For backpressure.
  func makeTasksDurable(_ then: @escaping () -> Void) {
    if let chunk = draft.takeChunk() { append(chunk) }
    engine.makeDurable(tasks, then)
  }

  private func append(_ chunk: LogChunk) { appended(chunk, at: engine.append(chunk.bytes, to: tasks)) }

  func takeDraft() -> TaskLog { exchange(&draft, with: TaskLog(id)) }

  /// Bytes that wait for the disk.
  var pendingBytes: Int { engine.pendingBytes(of: tasks) + engine.pendingBytes(of: results) }

  // MARK: While it runs

  /// Appends a record to the result log. If it does not commit, it becomes durable with the next result or intent.
  func append(_ record: JournalRecord, commits: Bool) { writer?.feed(.record(id, record, commits: commits)) }

  func appended(_ chunk: LogChunk, at offset: Int) {
    expectedResults.update(with: chunk)
    updateAccount(storing: chunk.bytes.count)
    if chunk.log.kind == .tasks {
      taskCount = chunk.total
      taskPlaces.note(chunk, at: offset)
    }
    guard !chunk.indexes.isEmpty else { return }
    guard case .known(var seqs, var places) = index else { preconditionFailure("a result for a batch that has ended") }
    // So that the arrays have one owner and are not copied.
    index = .unknown(waiting: [])
    if seqs.count < taskCount { seqs += Array(repeating: 0, count: taskCount - seqs.count) }
    for (task, seq) in zip(chunk.indexes, (chunk.total - chunk.indexes.count + 1)...) {
      precondition(seqs[Int(task)] == 0, "a second result for task \(task)")
      seqs[Int(task)] = UInt32(seq)
    }
    places.note(chunk, at: offset)
    (index, resultCount) = (.known(seqs: seqs, places: places), chunk.total)
  }

  func truncated(by bytes: Int, at offset: Int, total: Int) {
    (taskCount, nextTask) = (total, nil)
    taskPlaces.cut(at: offset)
    expectedResults.truncate(to: total)
    updateAccount(storing: -bytes)
  }

  private func updateAccount(storing bytes: Int) {
    account.footprint = Footprint(stored: account.footprint.stored + bytes, reserved: expectedResults.bytes)
  }

  // MARK: After its end

  func ended() {
    (hasEnded, expectedResults, account.footprint) = (true, ExpectedResults(), .zero)
    onIndexed(self)
  }

  /// Appends where the callback of a batch that has ended stands.
  func append(_ callback: CallbackState, _ then: @escaping () -> Void) {
    let log = LogID(id, .ended)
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
}
