import Batch
import Clockwork
import Loop

/// Finds, lists and evicts the batches that the coordinator knows.
///
/// Running batches and the most recently used ended batches are in memory. Other ended batches are evicted: only a few
/// bytes of each stay in memory, and the batch is loaded from disk on demand.
///
/// Guarded by: the loop's thread.
final class BatchRegistry {
  /// Notified in this order. They may retain the registry, so the owner removes them when it closes.
  var observers: [any BatchObserver] = []
  /// The maximum number of ended batches that stay in memory.
  var maxEndedInMemory = CoordinatorLimits.maxEndedBatchesInMemory
  private let journal: Journal
  private let loop: EventLoop
  private var batches: [UUIDv7: BatchRecord] = [:]
  /// The subset of `batches` that has not ended.
  private var unended: [UUIDv7: BatchRecord] = [:]
  /// The subset of `batches` that only stores definitions of schedules. They are in no list or count of batches, and
  /// are deleted when they end.
  private(set) var definitions: [UUIDv7: BatchRecord] = [:]
  private var evicted: [UUIDv7: EvictedBatch] = [:]
  /// The ended batches in memory, in eviction order.
  private var evictionQueue = FIFO<UUIDv7>()
  /// The completion handlers that wait for each batch that is being loaded from disk.
  private var loading: [UUIDv7: [(BatchRecord?) -> Void]] = [:]
  /// All batch IDs in ascending order, which is creation order. May include deleted batches.
  private var sortedIDs: [UUIDv7] = []
  /// The number of deleted batches that are still in `sortedIDs`.
  private var staleIDCount = 0
  /// Limits the memory that the activity charts of ended batches use.
  private(set) var activity = ActivityBudget(CoordinatorLimits.activityBytes)

  init(journal: Journal, loop: EventLoop) {
    self.journal = journal
    self.loop = loop
  }

  /// Returns the batch if it is in memory. Running batches always are.
  subscript(id: UUIDv7) -> BatchRecord? { batches[id] }

  /// The batches in memory, in no particular order.
  var all: some Sequence<BatchRecord> { batches.values }

  /// The batches that have not ended, in no particular order.
  var running: some Collection<BatchRecord> { unended.values }

  /// The number of batches in any state, including evicted ones.
  var count: Int { batches.count - definitions.count + evicted.count }

  /// Returns up to `limit` batches: the newest running ones, followed by the newest ended ones. Evicted batches are
  /// omitted, but start loading so that a later call includes them.
  func shortList(of limit: Int, excluding isHidden: (UUIDv7) -> Bool = { _ in false }) -> [BatchRecord] {
    let running = running.filter { !isHidden($0.id) }.sorted { $0.id > $1.id }.prefix(limit)
    let newest = list(before: nil, upTo: limit + running.count, maxScanned: sortedIDs.count) { !isHidden($0) }.ids
    let others = newest.filter { unended[$0] == nil }.prefix(limit - running.count)
    for id in others where batches[id] == nil { find(id) { _ in } }
    return running + others.compactMap { batches[$0] }
  }

  /// Adds a batch that is in memory: a new one, or one that was restored from the journal.
  func add(_ batch: BatchRecord) {
    batches[batch.id] = batch
    guard !batch.manifest.kind.isDefinition else {
      definitions[batch.id] = batch
      return batch.outcome == nil ? () : removeDefinition(batch.id)
    }
    if batch.outcome == nil { unended[batch.id] = batch }
    announce(AddedBatch(batch))
    if batch.outcome != nil { cache(batch) }
  }

  /// Adds a batch that ended before this process started, without loading it into memory.
  func add(_ batch: AddedBatch, evicted evictedBatch: EvictedBatch) {
    evicted[batch.id] = evictedBatch
    journal.addEvicted(evictedBatch)
    announce(batch)
  }

  private func announce(_ batch: AddedBatch) {
    insertID(batch.id)
    for observer in observers { observer.batchAdded(batch) }
  }

  private func insertID(_ id: UUIDv7) {
    // Of two concurrent submissions, the one with the later ID may be added first.
    var index = sortedIDs.count
    while index > 0, sortedIDs[index - 1] > id { index -= 1 }
    sortedIDs.insert(id, at: index)
  }

  func contains(_ id: UUIDv7) -> Bool { batches[id] != nil || evicted[id] != nil }

  /// The space that a batch occupies in the journal, or 0 if it does not exist.
  func storedBytes(of id: UUIDv7) -> Int {
    let overhead = CoordinatorLimits.batchOverheadBytes
    guard batches[id] != nil else { return evicted[id].map { $0.byteCount + overhead } ?? 0 }
    return LogID.Kind.allCases.reduce(overhead) { $0 + journal.engine.end(of: LogID(id, $1)) }
  }

  // MARK: Ended batches

  func isEvicted(_ id: UUIDv7) -> Bool { evicted[id] != nil }
  var evictedIDs: [UUIDv7: EvictedBatch].Keys { evicted.keys }

  /// Returns up to `count` IDs of matching batches, newest first. Examines at most `maxScanned` IDs.
  /// `last` is the last ID examined, from which the next page continues, or nil at the end of the list.
  func list(before id: UUIDv7?, upTo count: Int, maxScanned: Int, where isMatch: (UUIDv7) -> Bool) -> (
    ids: [UUIDv7], last: UUIDv7?
  ) {
    // Binary search for the position of `id`.
    var low = 0
    var high = sortedIDs.count
    while let id, low < high {
      let middle = (low + high) / 2
      if sortedIDs[middle] < id { low = middle + 1 } else { high = middle }
    }
    let end = id == nil ? sortedIDs.count : low
    let start = max(0, end - maxScanned)
    var ids: [UUIDv7] = []
    for index in (start..<end).reversed() {
      guard contains(sortedIDs[index]), isMatch(sortedIDs[index]) else { continue }
      ids.append(sortedIDs[index])
      if ids.count == count { return (ids, sortedIDs[index]) }
    }
    return (ids, start == 0 ? nil : sortedIDs[start])
  }

  func state(of id: UUIDv7) -> String? {
    batches[id].map { BatchDocument.state(of: $0) } ?? evicted[id].map { $0.isCancelled ? "cancelled" : "done" }
  }

  /// Finds a batch, loading it from disk if it was evicted. Passes nil if it does not exist or cannot be read now.
  func find(_ id: UUIDv7, _ then: @escaping (BatchRecord?) -> Void) {
    guard batches[id] == nil, let evictedBatch = evicted[id] else { return then(batches[id]) }
    loading[id, default: []].append(then)
    guard loading[id]?.count == 1 else { return }
    journal.readEnded(id) { [self] stored in
      // The batch may have been deleted during the read.
      if let stored, evicted.removeValue(forKey: id) != nil {
        journal.removeEvicted(evictedBatch)
        let batch = BatchRecord(stored, journal: journal.restore(stored), now: loop.now)
        batches[id] = batch
        cache(batch)
      }
      for next in loading.removeValue(forKey: id) ?? [] { next(batches[id]) }
    }
  }

  /// Moves a batch from the running batches to the ended ones, which may be evicted and deleted.
  func batchDidEnd(_ batch: BatchRecord) {
    guard definitions[batch.id] == nil else { return removeDefinition(batch.id) }
    unended[batch.id] = nil
    cache(batch)
    for observer in observers { observer.batchEnded(batch) }
  }

  /// In milliseconds of `CumulativeUptime`. Nil unless the batch has ended.
  func endTime(of id: UUIDv7) -> Int64? { batches[id]?.outcome?.uptimeAtEnd ?? evicted[id]?.endedAt }

  /// Whether the batch has ended, and all its results were sent to clients.
  func isRead(_ id: UUIDv7) -> Bool { batches[id]?.readProgress.isComplete ?? evicted[id]?.isRead ?? false }

  /// Keeps an ended batch in memory, and evicts the least recently used ones.
  private func cache(_ batch: BatchRecord) {
    for id in activity.add(batch.id, batch.statistics.activityBytes) { batches[id]?.forgetActivity() }
    // A journal that exists only in memory could not load an evicted batch again.
    guard journal.engine.isDurable else { return }
    evictionQueue.append(batch.id)
    var remainingTries = CoordinatorLimits.maxEvictionsAtOnce
    while evictionQueue.count > maxEndedInMemory, remainingTries > 0, let id = evictionQueue.popFirst() {
      remainingTries -= 1
      if !evict(id) { evictionQueue.append(id) }
    }
  }

  /// Evicts a batch from memory. Returns false if it is still referenced or has pending writes.
  private func evict(_ id: UUIDv7) -> Bool {
    guard var batch = batches.removeValue(forKey: id) else { return true }
    guard let outcome = batch.outcome, isKnownUniquelyReferenced(&batch), let bytes = journal.evict(id) else {
      batches[id] = batch
      return false
    }
    let evictedBatch = EvictedBatch(
      endedAt: outcome.uptimeAtEnd, isCancelled: outcome.progress.isCancelled, isRead: batch.readProgress.isComplete,
      bytes)
    evicted[id] = evictedBatch
    activity.remove(id)
    journal.addEvicted(evictedBatch)
    return true
  }

  // MARK: Deletion

  /// Deletes a batch. Calls `then` once the deletion is durable.
  func remove(_ id: UUIDv7, _ then: @escaping () -> Void = {}) {
    assert(definitions[id] == nil, "a definition is deleted only by closing it")
    guard contains(id) else { return then() }
    let endedAt = endTime(of: id)
    var removal = BatchRemoval(id: id, record: batches.removeValue(forKey: id), endedAt: endedAt)
    if let evictedBatch = evicted.removeValue(forKey: id) { journal.removeEvicted(evictedBatch) }
    unended[id] = nil
    activity.remove(id)
    countStaleID()
    for observer in observers { observer.batchRemoved(&removal) }
    journal.drop(id, leavesTombstone: removal.leavesTombstone) { [weak self] in
      for observer in self?.observers ?? [] { observer.batchErased(id) }
      then()
    }
  }

  private func removeDefinition(_ id: UUIDv7) {
    batches[id] = nil
    definitions[id] = nil
    journal.drop(id)
  }

  /// Counts one deleted batch, and compacts `sortedIDs` once most of its entries are stale.
  private func countStaleID() {
    staleIDCount += 1
    guard staleIDCount > max(count, CoordinatorLimits.minStaleIDsToCompact) else { return }
    sortedIDs.removeAll { !contains($0) }
    staleIDCount = 0
  }
}
