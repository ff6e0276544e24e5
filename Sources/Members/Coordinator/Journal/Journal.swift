import Batch
import Clockwork
import JSON
import Messages

/// What must outlive the coordinator: batches, their tasks and their results. Whatever engine keeps the bytes, this
/// says what they mean.
///
/// Guarded by: the loop's thread.
final class Journal {
  let engine: any JournalEngine
  let writer: JournalWriter
  let ledger = StorageLedger()
  /// The pools that hold dead letters count toward no quota.
  let deadLetters = StorageLedger()
  private var batches: [UUIDv7: BatchJournal] = [:]
  private var pools: [UUIDv7: PoolJournal] = [:]
  /// Ended batches that hold their index, and how many tasks they have together.
  private var indexed: [BatchJournal] = []
  private var indexedTasks = 0

  /// Ended batches that are on the disk alone, and what they hold there.
  private var shelved = (batches: 0, bytes: 0)
  /// Told of an ended batch, and how many of its results are damaged.
  var onLostResults: (UUIDv7, Int) -> Void = { _, _ in }
  /// The same of its tasks, and the first of those.
  var onLostTasks: (UUIDv7, _ count: Int, _ first: Int) -> Void = { _, _, _ in }

  init(_ engine: any JournalEngine) {
    (self.engine, writer) = (engine, JournalWriter(engine))
    writer.index = { [weak self] in self?.batches[$0] ?? self?.pools[$0] }
    writer.onDropped = { [weak self] in self?.forget($0) }
  }

  func createPool(_ manifest: PoolManifest) -> PoolJournal {
    defer { writer.feed(.createPool(manifest)) }
    return hold(PoolJournal(manifest.id, engine), manifest)
  }

  /// Takes over a pool whose logs the engine has already.
  func restorePool(_ id: UUIDv7, _ recovery: PoolRecovery) -> PoolJournal {
    defer { writer.feed(.poolRestored(recovery)) }
    return hold(PoolJournal(id, engine, places: recovery.places), recovery.manifest)
  }

  private func hold(_ pool: PoolJournal, _ manifest: PoolManifest?) -> PoolJournal {
    pools[pool.id] = pool
    (manifest?.holdsDeadLetters == true ? deadLetters : ledger).add(pool.account)
    return pool
  }

  /// Begins a batch that is not there yet.
  func begin(_ batch: UUIDv7) -> BatchJournal { hold(BatchJournal(batch, engine)) }

  /// Takes over a batch whose logs the engine has already.
  func restore(_ batch: UUIDv7, _ recovery: consuming BatchRecovery) -> BatchJournal {
    hold(BatchJournal(batch, engine, recovery))
  }

  /// The same for one that has ended: of its logs nothing is held until somebody reads them.
  func restore(_ batch: KeptBatch) -> BatchJournal {
    for (kind, bytes) in batch.bytes { engine.adopt(LogID(batch.manifest.id, kind), bytes: bytes) }
    return hold(BatchJournal(batch.manifest.id, engine, ended: batch.outcome))
  }

  private func hold(_ journal: BatchJournal) -> BatchJournal {
    journal.writer = writer
    journal.onIndexed = { [weak self] in self?.noteIndexed($0) }
    journal.onLostResults = { [weak self] in self?.onLostResults($0, $1) }
    journal.onLostTasks = { [weak self] in self?.onLostTasks($0, $1, $2) }
    batches[journal.id] = journal
    ledger.add(journal.account)
    return journal
  }

  /// Of the batches that have ended, those that did so or were read last keep their index in memory.
  private func noteIndexed(_ batch: BatchJournal) {
    if let place = indexed.firstIndex(where: { $0 === batch }) { indexedTasks -= indexed.remove(at: place).taskCount }
    indexed.append(batch)
    indexedTasks += batch.taskCount
    while indexedTasks > JournalLimits.indexedTasks, indexed.count > 1 {
      let oldest = indexed.removeFirst()
      indexedTasks -= oldest.taskCount
      oldest.forgetIndex()
    }
  }

  /// Forgets a batch and frees what it holds; calls `then` once no later coordinator can find it.
  ///
  /// - Parameter leavesEnd: of an ended one that was there it finds this, for its idempotency key.
  func drop(_ batch: UUIDv7, leavesEnd: Bool = false, _ then: @escaping () -> Void = {}) {
    forget(batch)
    engine.drop(batch, leavesEnd: leavesEnd, then)
  }

  private func forget(_ batch: UUIDv7) {
    pools.removeValue(forKey: batch)?.account.close()
    guard let journal = batches.removeValue(forKey: batch) else { return }
    journal.account.close()
    if let place = indexed.firstIndex(where: { $0.id == batch }) {
      indexedTasks -= indexed.remove(at: place).taskCount
    }
  }

  // MARK: Ended batches that are on the disk alone

  /// - Returns: how long the batch's logs are; nil where something of them is in use.
  func shelve(_ batch: UUIDv7) -> [LogID.Kind: Int]? {
    guard let bytes = engine.release(batch) else { return nil }
    forget(batch)
    return bytes
  }

  func noteShelved(_ batch: ShelvedBatch) {
    shelved = (shelved.batches + 1, shelved.bytes + batch.byteCount)
  }

  func unshelve(_ batch: ShelvedBatch) {
    shelved = (shelved.batches - 1, shelved.bytes - batch.byteCount)
  }

  func readEnded(_ batch: UUIDv7, _ then: @escaping (KeptBatch?) -> Void) { engine.readEnded(batch, then) }

  /// What all batches hold, including results that wait to be appended.
  var byteCount: Int {
    engine.byteCount + writer.machine.queued.bytes + shelved.bytes + (batches.count + shelved.batches)
      * CoordinatorLimits.batchBytes
  }

  /// The part of `byteCount` that retention may not delete, and what those batches and pools will still write.
  var running: Footprint { ledger.total + Footprint(stored: writer.machine.queued.bytes) }
}

/// Tasks that were read, to be found by their index.
struct JournalTasks: Sendable {
  private let tasks: [JournalTask]

  /// - Parameter records: as they stand in their log.
  init(_ records: [JournalRecord] = []) {
    tasks = records.compactMap { if case .task(let task) = $0 { JournalTask(task) } else { nil } }
  }

  var indexes: [Int] { tasks.map(\.index) }
  /// By index, without those that cannot be read.
  var specs: [Int: TaskSpec] {
    var specs: [Int: TaskSpec] = [:]
    for task in tasks { specs[task.index] = try? TaskSpec(JSONValue(trusted: task.bytes)) }
    return specs
  }
  var byteCount: Int { tasks.reduce(0) { $0 + $1.bytes.count } }
  var count: Int { tasks.count }

  subscript(index: Int) -> JournalTask? {
    var (low, high) = (0, tasks.count)
    while low < high {
      let middle = (low + high) / 2
      if tasks[middle].index < index { low = middle + 1 } else { high = middle }
    }
    return low < tasks.count && tasks[low].index == index ? tasks[low] : nil
  }
}

struct JournalTask: Sendable {
  let index: Int
  /// The submitter's name for it, a JSON string.
  let id: ArraySlice<UInt8>?
  /// One JSON object on one line.
  let bytes: ArraySlice<UInt8>
  /// It could not be made of its items: in its place stands what no node may run.
  let isRefused: Bool
  private let concernsCoordinator: Bool

  init(_ record: JournalRecord.TaskRecord) {
    index = Int(record.index)
    isRefused = record.isRefused
    id = record.id.isEmpty ? nil : record.id
    (bytes, concernsCoordinator) = (record.bytes, record.concernsCoordinator)
  }

  var meta: ArraySlice<UInt8>? {
    concernsCoordinator ? JSONValue(trusted: bytes)["meta"].flatMap { $0.isNull ? nil : $0.bytes } : nil
  }

  /// As its node gets it.
  var sentBytes: ArraySlice<UInt8> { concernsCoordinator ? TaskSpec.forNodes(bytes) : bytes }
}

extension ResultLine {
  /// Stops at the index, which precedes the value.
  var taskIndex: Int {
    struct Found: Error { let index: Int }
    do throws(Found) {
      try JSONValue(trusted: bytes.dropLast()).forEachMember { key, value throws(Found) in
        if key.string == "index" { throw Found(index: value.int ?? 0) }
      }
      return 0
    } catch { return error.index }
  }

  /// In the place of one whose record is damaged.
  static func lost(_ seq: Int, of task: Int, in batch: UUIDv7) -> ResultLine {
    let end = TaskEnd(
      batch: batch, index: task, status: .unknown,
      detail: .failure(.internal, message: "the journal has lost this result: its record is corrupt"))
    var line: [UInt8] = []
    TaskResult.write(end, seq: seq, id: nil, created: Timestamp(milliseconds: 0), into: &line)
    return ResultLine(seq: seq, status: .unknown, bytes: line[...])
  }
}
