import Batch
import Clockwork
import JSON

/// The in-memory index of one batch's task log and results log. Tasks are numbered from 0 by their index, and results
/// from 1 by their `seq` (their sequence number in order of completion).
///
/// The index takes five bytes per task (the `seq` and the expected size of its result), plus a sparse table of record
/// offsets (`SparseIndex`) for each log. An ended batch's index may be freed, and is then rebuilt on the next read.
/// Guarded by: the loop's thread.
final class BatchJournal: LogIndex {
  let id: UUIDv7
  let engine: any JournalEngine
  let tasks: LogID
  let results: LogID
  /// Called when an ended batch has its index in memory: at the batch's end, and after each rebuild.
  var onIndexed: (BatchJournal) -> Void = { _ in }
  /// Called with the number of corrupt results that were found in an ended batch.
  var onLostResults: (UUIDv7, Int) -> Void = { _, _ in }
  /// Called with the number of corrupt task records that were found, and the index of the first.
  var onLostTasks: (UUIDv7, _ count: Int, _ first: Int) -> Void = { _, _, _ in }
  /// Maps the `seq` of each corrupt result to a task index. The true pairing is unknown, so both are paired in
  /// ascending order.
  var lostResults: [Int: Int] = [:]
  /// Whether the batch has ended.
  private var hasEnded = false
  /// Whether a missing result has already triggered a rescan of the logs for corruption.
  private var hasRescanned = false
  /// Whether the logs need no scan for corruption, because they have been scanned or this process wrote them.
  var isChecked = true
  /// For a batch that retries another batch: a user-facing message about tasks that could not be copied because their
  /// records are corrupt. Nil if there are none.
  var missingTasksMessage: String?
  private(set) var taskCount = 0
  /// The last result's `seq`.
  private(set) var resultCount = 0
  /// The offsets of a sample of the task records.
  @exclusivity(unchecked) var taskOffsets = SparseIndex()
  /// The positions of the task and the result that follow the last ones read. Reads are usually sequential.
  var nextTask: SparseIndex.Entry?
  var nextResult: SparseIndex.Entry?
  var index: ResultIndex
  /// Buffers tasks during the initial submission, when this class appends them to the engine directly. After that,
  /// `writer` performs all writes.
  @exclusivity(unchecked) private var draft: TaskLog
  weak var writer: JournalWriter?
  /// The batch's share of the storage quota. Zero once the batch has ended.
  let account = StorageAccount()
  /// The estimated sizes of the results still to come, for which storage is reserved.
  @exclusivity(unchecked) private var expectedResults = ExpectedResults()

  /// What a reader needs to find results.
  enum ResultIndex {
    /// `seqs` holds the `seq` of each task's result by task index, or 0 if the task has no result.
    case known(seqs: [UInt32], offsets: SparseIndex)
    /// The index must be rebuilt from the logs on the next read. `waiting` holds the callbacks of pending reads.
    case unknown(waiting: [() -> Void])
  }

  /// Creates the empty logs of a new batch.
  init(_ id: UUIDv7, _ engine: any JournalEngine) {
    self.id = id
    self.engine = engine
    draft = TaskLog(id)
    tasks = LogID(id, .tasks)
    results = LogID(id, .results)
    index = .known(seqs: [], offsets: SparseIndex())
    engine.create(tasks)
    engine.create(results)
    updateAccount(storing: CoordinatorLimits.batchOverheadBytes)
  }

  /// Restores an unfinished batch whose logs the engine already has.
  init(_ id: UUIDv7, _ engine: any JournalEngine, _ recovery: consuming BatchRecovery) {
    self.id = id
    self.engine = engine
    draft = TaskLog(id)
    tasks = LogID(id, .tasks)
    results = LogID(id, .results)
    taskCount = recovery.table.count
    resultCount = recovery.resultCount
    taskOffsets = recovery.taskOffsets
    expectedResults = recovery.expectedResults
    index = .known(seqs: recovery.seqs, offsets: recovery.resultOffsets)
    updateAccount(storing: CoordinatorLimits.batchOverheadBytes + engine.end(of: tasks) + engine.end(of: results))
  }

  /// Restores an ended batch, without building its index.
  init(_ id: UUIDv7, _ engine: any JournalEngine, ended outcome: BatchOutcome) {
    self.id = id
    self.engine = engine
    draft = TaskLog(id)
    tasks = LogID(id, .tasks)
    results = LogID(id, .results)
    taskCount = outcome.progress.counts.total
    resultCount = outcome.resultCount
    index = .unknown(waiting: [])
    isChecked = false
  }

  // MARK: During submission

  /// Adds a task of the initial submission.
  ///
  /// - Returns: false if the task was dropped as a duplicate of an earlier one.
  @discardableResult
  func appendTask(_ spec: TaskSpec) -> Bool {
    let duplicates = draft.duplicates
    if let chunk = draft.append(spec) { append(chunk) }
    return draft.duplicates == duplicates
  }

  /// Appends a record that is copied from another batch's task log, such as a deduplication key or uploaded code.
  func inherit(_ record: JournalRecord) {
    if let chunk = draft.inherit(record) { append(chunk) }
  }

  /// Calls `then` once the tasks so far are durable. The submission uses this for backpressure.
  func makeTasksDurable(_ then: @escaping () -> Void) {
    if let chunk = draft.takeChunk() { append(chunk) }
    engine.makeDurable(tasks, then)
  }

  private func append(_ chunk: LogChunk) { appended(chunk, at: engine.append(chunk.bytes, to: tasks)) }

  /// Hands over the buffered task log at the end of the initial submission.
  func takeDraft() -> TaskLog { exchange(&draft, with: TaskLog(id)) }

  /// The number of appended bytes that are not durable yet.
  var pendingBytes: Int { engine.pendingBytes(of: tasks) + engine.pendingBytes(of: results) }

  // MARK: While the batch runs

  /// Appends a record to the results log. If `commits` is false, the record becomes durable with the log's next commit.
  func append(_ record: JournalRecord, commits: Bool) { writer?.feed(.record(id, record, commits: commits)) }

  /// Updates the index and the storage account after a chunk of records was appended to either log at `offset`.
  func appended(_ chunk: LogChunk, at offset: Int) {
    expectedResults.update(with: chunk)
    updateAccount(storing: chunk.bytes.count)
    if chunk.log.kind == .tasks {
      taskCount = chunk.total
      taskOffsets.addSamples(chunk, at: offset)
    }
    // `indexes` lists the task of each result in the chunk, and `total` is the `seq` of the chunk's last result.
    guard !chunk.indexes.isEmpty else { return }
    guard case .known(var seqs, var offsets) = index else { preconditionFailure("a result for a batch that has ended") }
    // Drop the stored reference, so that the arrays are uniquely referenced and are not copied.
    index = .unknown(waiting: [])
    if seqs.count < taskCount { seqs += Array(repeating: 0, count: taskCount - seqs.count) }
    for (task, seq) in zip(chunk.indexes, (chunk.total - chunk.indexes.count + 1)...) {
      precondition(seqs[Int(task)] == 0, "a second result for task \(task)")
      seqs[Int(task)] = UInt32(seq)
    }
    offsets.addSamples(chunk, at: offset)
    index = .known(seqs: seqs, offsets: offsets)
    resultCount = chunk.total
  }

  /// Updates the index after `bytes` were removed from the task log at `offset`, which leaves `total` tasks.
  func truncated(by bytes: Int, at offset: Int, total: Int) {
    taskCount = total
    nextTask = nil
    taskOffsets.truncate(at: offset)
    expectedResults.truncate(to: total)
    updateAccount(storing: -bytes)
  }

  /// Adds `bytes` to the batch's stored size, and updates the storage reserved for its future results.
  private func updateAccount(storing bytes: Int) {
    account.footprint = Footprint(stored: account.footprint.stored + bytes, reserved: expectedResults.bytes)
  }

  // MARK: After the batch has ended

  /// Called once the batch's end is durable. Releases the batch's share of the storage quota.
  func ended() {
    hasEnded = true
    expectedResults = ExpectedResults()
    account.footprint = .zero
    onIndexed(self)
  }

  /// Durably records the state of an ended batch's completion webhook.
  func append(_ callback: CallbackState, _ then: @escaping () -> Void) {
    appendToEndedLog(.called(callback.bytes[...]), then)
  }

  /// Records that all results of an ended batch were sent. No client waits for this: if a crash loses the record, the
  /// batch is only kept longer.
  func markRead() { appendToEndedLog(.read) {} }

  private func appendToEndedLog(_ record: JournalRecord, _ then: @escaping () -> Void) {
    var writer = RecordWriter()
    record.write(into: &writer)
    let log = LogID(id, .ended)
    engine.append(writer.bytes, to: log)
    engine.makeDurable(log, then)
  }

  /// Handles a read that did not find an expected result. For an ended batch, the first such miss discards the index,
  /// so that the next read rescans the logs and identifies the corrupt records.
  ///
  /// - Returns: whether the caller should retry the read.
  func shouldRetryAfterMissingResult() -> Bool {
    guard hasEnded, !hasRescanned else { return false }
    hasRescanned = true
    forgetIndex()
    return true
  }
}
