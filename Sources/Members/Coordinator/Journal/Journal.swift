import Batch
import Clockwork
import JSON
import Messages

/// The state that must outlive the coordinator process: batches with their tasks and results, and pools (named
/// collections of items that serve as task inputs). Each batch and pool is stored in append-only logs.
///
/// This class owns a `BatchJournal` or `PoolJournal` for each batch and pool, and accounts for their storage. Those
/// objects hold the index of the logs, which maps a task, result or item to the position of its record.
///
/// Guarded by: the loop's thread.
final class Journal {
  /// Stores the logs as raw bytes.
  let engine: any JournalEngine
  /// Appends records to the logs. It runs a state machine (`writer.machine`), to which `writer.feed` passes inputs.
  let writer: JournalWriter
  /// The storage of unfinished batches and of pools, which counts toward the coordinator's storage quota.
  let ledger = StorageLedger()
  /// The size of the dead letters (copies of the failed tasks of queues) that retention cannot free. `DeadLetterStore`
  /// updates it.
  var deadLetterBytes = 0
  /// The directories of batches and pools that could not be read at startup.
  var unreadablePaths: [String] = []
  private var batches: [UUIDv7: BatchJournal] = [:]
  private var pools: [UUIDv7: PoolJournal] = [:]
  /// The ended batches whose index is in memory, least recently indexed first. Reading an ended batch loads its index,
  /// and `retainIndex` limits how many stay loaded.
  private var indexed: [BatchJournal] = []
  /// The total number of tasks in the batches in `indexed`.
  private var indexedTasks = 0

  /// The number and total size of evicted batches: ended batches that exist only on disk.
  private var evicted = (batches: 0, bytes: 0)
  /// Called with the ID of an ended batch and the number of corrupt results that were found in it.
  var onLostResults: (UUIDv7, Int) -> Void = { _, _ in }
  /// Called with the number of corrupt task records that were found in a batch, and the index of the first.
  var onLostTasks: (UUIDv7, _ count: Int, _ first: Int) -> Void = { _, _, _ in }

  init(_ engine: any JournalEngine) {
    self.engine = engine
    writer = JournalWriter(engine)
    writer.index = { [weak self] in self?.batches[$0] ?? self?.pools[$0] }
    writer.onDropped = { [weak self] in self?.forget($0) }
  }

  /// Creates the logs of a new pool.
  func createPool(_ manifest: PoolManifest) -> PoolJournal {
    defer { writer.feed(.createPool(manifest)) }
    return register(PoolJournal(manifest.id, engine), manifest)
  }

  /// Restores a pool whose logs the engine already has.
  func restorePool(_ id: UUIDv7, _ recovery: PoolRecovery) -> PoolJournal {
    defer { writer.feed(.poolRestored(recovery)) }
    return register(PoolJournal(id, engine, offsets: recovery.itemIndex), recovery.manifest)
  }

  /// Starts tracking a pool, and charges its storage to `ledger` unless it holds dead letters.
  private func register(_ pool: PoolJournal, _ manifest: PoolManifest?) -> PoolJournal {
    pools[pool.id] = pool
    if manifest?.holdsDeadLetters != true { ledger.add(pool.account) }
    return pool
  }

  /// Creates the logs of a new batch.
  func createBatch(_ batch: UUIDv7) -> BatchJournal { register(BatchJournal(batch, engine)) }

  /// Restores an unfinished batch whose logs the engine already has.
  func restore(_ batch: UUIDv7, _ recovery: consuming BatchRecovery) -> BatchJournal {
    register(BatchJournal(batch, engine, recovery))
  }

  /// Restores an ended batch. Nothing from its logs is loaded into memory until the batch is read.
  func restore(_ batch: StoredEndedBatch) -> BatchJournal {
    for (kind, bytes) in batch.bytes { engine.adopt(LogID(batch.manifest.id, kind), bytes: bytes) }
    return register(BatchJournal(batch.manifest.id, engine, ended: batch.outcome))
  }

  /// Starts tracking a batch: connects its callbacks, and charges its storage to `ledger`.
  private func register(_ journal: BatchJournal) -> BatchJournal {
    journal.writer = writer
    journal.onIndexed = { [weak self] in self?.retainIndex($0) }
    journal.onLostResults = { [weak self] in self?.onLostResults($0, $1) }
    journal.onLostTasks = { [weak self] in self?.onLostTasks($0, $1, $2) }
    batches[journal.id] = journal
    ledger.add(journal.account)
    return journal
  }

  /// Records that an ended batch has its index in memory. Frees the oldest indexes of ended batches while together they
  /// cover more than `JournalLimits.maxIndexedTasks` tasks.
  private func retainIndex(_ batch: BatchJournal) {
    if let position = indexed.firstIndex(where: { $0 === batch }) {
      indexedTasks -= indexed.remove(at: position).taskCount
    }
    indexed.append(batch)
    indexedTasks += batch.taskCount
    while indexedTasks > JournalLimits.maxIndexedTasks, indexed.count > 1 {
      let oldest = indexed.removeFirst()
      indexedTasks -= oldest.taskCount
      oldest.forgetIndex()
    }
  }

  /// Deletes a batch and frees its storage. Calls `then` once no later coordinator can recover the batch.
  ///
  /// - Parameter leavesTombstone: whether to leave a tombstone (a small record of the deleted batch) for an ended
  ///   batch, so that a repeated submission with its idempotency key is still recognized.
  func drop(_ batch: UUIDv7, leavesTombstone: Bool = false, _ then: @escaping () -> Void = {}) {
    forget(batch)
    engine.drop(batch, leavesTombstone: leavesTombstone, then)
  }

  /// Stops tracking the batch or pool with this ID, and stops charging its storage. Its logs are not touched.
  private func forget(_ batch: UUIDv7) {
    pools.removeValue(forKey: batch)?.account.close()
    guard let journal = batches.removeValue(forKey: batch) else { return }
    journal.account.close()
    if let position = indexed.firstIndex(where: { $0.id == batch }) {
      indexedTasks -= indexed.remove(at: position).taskCount
    }
  }

  /// Lets these batches write to the disk's reserve, for an operation that leads to free space.
  ///
  /// - Returns: a function that ends the permission.
  @discardableResult func grantReserve(to batches: [BatchRecord]) -> () -> Void {
    let logs = batches.flatMap { [$0.journal.tasks, $0.journal.results] }
    for log in logs { engine.grantReserve(to: log) }
    return { [engine] in for log in logs { engine.revokeReserve(from: log) } }
  }

  /// The reason that not even the disk's reserve can be written, or nil.
  var reserveFailure: JournalFailure? { engine.failure == .full ? nil : engine.failure }

  // MARK: Evicted batches

  /// Evicts an ended batch from memory, and keeps it on disk.
  ///
  /// - Returns: the length of each of the batch's logs; nil if the batch cannot be evicted, as when a log is in use.
  func evict(_ batch: UUIDv7) -> [LogID.Kind: Int]? {
    guard let bytes = engine.release(batch) else { return nil }
    forget(batch)
    return bytes
  }

  /// Counts an evicted batch toward `byteCount`. The caller, not this class, keeps the list of evicted batches.
  func addEvicted(_ batch: EvictedBatch) {
    evicted = (evicted.batches + 1, evicted.bytes + batch.byteCount)
  }

  /// Stops counting an evicted batch, because it was deleted or loaded into memory again.
  func removeEvicted(_ batch: EvictedBatch) {
    evicted = (evicted.batches - 1, evicted.bytes - batch.byteCount)
  }

  /// Reads an evicted batch's manifest and outcome from disk. Passes nil to `then` if they cannot be read.
  func readEnded(_ batch: UUIDv7, _ then: @escaping (StoredEndedBatch?) -> Void) { engine.readEnded(batch, then) }

  /// The total size of all batches and pools, including results that are waiting to be appended, and a fixed overhead
  /// for each batch.
  var byteCount: Int {
    engine.byteCount + writer.machine.queued.bytes + evicted.bytes + (batches.count + evicted.batches)
      * CoordinatorLimits.batchOverheadBytes
  }

  /// The storage that retention (the automatic deletion of old batches) cannot free, plus the space reserved for future
  /// writes. A new request is admitted if it fits in the quota together with this amount.
  var activeFootprint: Footprint { ledger.total + Footprint(stored: writer.machine.queued.bytes) }
}

/// Tasks that were read from the journal, with lookup by task index.
struct JournalTasks: Sendable {
  private let tasks: [JournalTask]

  /// - Parameter records: records in log order, which is ascending by task index.
  init(_ records: [JournalRecord] = []) {
    tasks = records.compactMap { if case .task(let task) = $0 { JournalTask(task) } else { nil } }
  }

  var indexes: [Int] { tasks.map(\.index) }
  /// The parsed tasks by index, without those that cannot be parsed.
  var specs: [Int: TaskSpec] {
    var specs: [Int: TaskSpec] = [:]
    for task in tasks { specs[task.index] = try? TaskSpec(JSONValue(trusted: task.bytes)) }
    return specs
  }
  var byteCount: Int { tasks.reduce(0) { $0 + $1.bytes.count } }
  var count: Int { tasks.count }

  subscript(index: Int) -> JournalTask? {
    var low = 0
    var high = tasks.count
    while low < high {
      let middle = (low + high) / 2
      if tasks[middle].index < index { low = middle + 1 } else { high = middle }
    }
    return low < tasks.count && tasks[low].index == index ? tasks[low] : nil
  }
}

/// One task as the journal stores it.
struct JournalTask: Sendable {
  /// The task's position in its batch.
  let index: Int
  /// The client-supplied ID, as a JSON string.
  let id: ArraySlice<UInt8>?
  /// The task, as a JSON object on one line.
  let bytes: ArraySlice<UInt8>
  /// Whether the task is invalid, for example because its template could not be filled in. Such a task is never sent to
  /// a node.
  let isInvalid: Bool
  let scope: OnceScope?
  /// Whether `bytes` has members that only the coordinator uses, such as `meta`.
  private let hasCoordinatorFields: Bool

  init(_ record: JournalRecord.TaskRecord) {
    index = Int(record.index)
    isInvalid = record.isRefused
    scope = record.scope
    id = record.id.isEmpty ? nil : record.id
    bytes = record.bytes
    hasCoordinatorFields = record.hasCoordinatorFields
  }

  /// The client-supplied `meta` value as JSON; nil if it is absent or null.
  var meta: ArraySlice<UInt8>? {
    hasCoordinatorFields ? JSONValue(trusted: bytes)["meta"].flatMap { $0.isNull ? nil : $0.bytes } : nil
  }

  /// The task as it is sent to a node, without the coordinator-only members.
  var sentBytes: ArraySlice<UInt8> { hasCoordinatorFields ? TaskSpec.forNodes(bytes) : bytes }
}

extension ResultLine {
  /// The index of the result's task. Parsing stops at the `index` member, which precedes the possibly large value.
  var taskIndex: Int {
    struct Found: Error { let index: Int }
    do throws(Found) {
      try JSONValue(trusted: bytes.dropLast()).forEachMember { key, value throws(Found) in
        if key.string == "index" { throw Found(index: value.int ?? 0) }
      }
      return 0
    } catch { return error.index }
  }

  /// Creates a placeholder for a result whose record is corrupt. `seq` is the result's sequence number.
  static func lost(_ seq: Int, of task: Int, in batch: UUIDv7) -> ResultLine {
    let end = TaskEnd(
      batch: batch, index: task, status: .unknown,
      detail: .failure(.internal, message: "the journal has lost this result: its record is corrupt"))
    var line: [UInt8] = []
    TaskResult.write(end, seq: seq, id: nil, created: Timestamp(milliseconds: 0), into: &line)
    return ResultLine(seq: seq, status: .unknown, bytes: line[...])
  }
}
