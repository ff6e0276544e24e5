import Batch
import Clockwork
import Loop

/// The idempotency key of a submission, and a digest of the request that used it.
struct IdempotencyKey: Sendable {
  let scoped: ScopedKey
  let digest: BatchManifest.Digest

  /// Returns nil if the batch was submitted without a key.
  init?(_ manifest: BatchManifest) {
    guard let text = manifest.idempotencyKey, let digest = manifest.digest else { return nil }
    scoped = ScopedKey(text, owner: manifest.owner)
    self.digest = digest
  }
}

/// All batches that the coordinator knows, and their idempotency keys. Also applies retention (`--keep`), which deletes
/// ended batches by age and total size.
///
/// Running batches and the most recently used ended batches are in memory. Other ended batches are evicted: only a few
/// bytes of each stay in memory, and the batch is loaded from disk on demand.
///
/// A segment is a batch that belongs to a queue (a long-lived chain of batches). A pool is a named collection of input
/// items for tasks. All `Int64` times are milliseconds on the `uptime` clock, which stops while no coordinator is
/// running.
///
/// Guarded by: the loop's thread.
final class BatchRegistry {
  /// The state of an idempotency key.
  enum KeyUse {
    /// The submission is still being read.
    case inProgress
    /// The submission was accepted. The values are the digest of its request and the ID of its batch.
    case accepted(BatchManifest.Digest, UUIDv7)
    /// The key's batch has been deleted.
    case deleted
  }

  let journal: Journal
  let retentionPolicy: Retention
  let log: Log
  /// The maximum number of ended batches that stay in memory.
  var maxEndedInMemory = CoordinatorLimits.maxEndedBatchesInMemory
  /// The clock by which ended batches age. It advances only while a coordinator is running.
  var uptime: CumulativeUptime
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
  /// Decides which ended batches to delete next.
  private var retention: RetentionQueue
  /// Batches that retention must not delete, even after they have ended. A queue pins its segments while it needs them.
  private var pinned: Set<UUIDv7> = []
  /// The state of each idempotency key in use, by which a repeated submission is recognized.
  private var keys: [ScopedKey: KeyUse] = [:]
  /// The idempotency key of each batch that has one, so that deleting the batch can update `keys`.
  private var keyOfBatch: [UUIDv7: ScopedKey] = [:]
  /// Idempotency keys of accepted requests that were lost in a database failover.
  var lostKeys = LostKeys()
  /// Records which batches rerun the failed tasks of other batches.
  var retries = RetryRegistry()
  /// The batches that schedules have submitted.
  private(set) var runs = RunIndex()
  /// The registry of queues, which is notified when a batch is added, ends or is deleted.
  weak var queues: QueueRegistry?
  /// Limits the memory that the activity charts of ended batches use.
  private(set) var activity = ActivityBudget(CoordinatorLimits.activityBytes)
  /// The keys of deleted batches with their expiry times, roughly in order of expiry.
  private var deletedBatchKeys = FIFO<(until: Int64, key: ScopedKey, batch: UUIDv7)>()
  /// The directories of batches and pools that could not be read at startup.
  var unreadablePaths: [String] = []
  /// Pools that are not served, because a batch that may use their items is unreadable. Backups read this list.
  var withheldPools: [UUIDv7] = []
  /// Deletes one pool whose items are all used up, to free space. Returns false if there is none.
  var dropUsedUpPool: () -> Bool = { false }
  /// Whether `dropUsedUpPool` would delete a pool.
  var hasUsedUpPool: () -> Bool = { false }
  /// Called when a batch that is in memory is deleted.
  var onRemoved: (BatchRecord) -> Void = { _ in }

  init(journal: Journal, retentionPolicy: Retention, uptime: CumulativeUptime, log: Log) {
    self.journal = journal
    self.retentionPolicy = retentionPolicy
    self.uptime = uptime
    self.log = log
    retention = RetentionQueue(limit: retentionPolicy.bytes, headroom: retentionPolicy.capacity - retentionPolicy.bytes)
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
  func shortList(of limit: Int, includesSegments: Bool = true) -> [BatchRecord] {
    let running = running.filter { includesSegments || !isSegment($0.id) }.sorted { $0.id > $1.id }.prefix(limit)
    let newest = list(
      before: nil, state: nil, includesSegments: includesSegments, upTo: limit + running.count,
      maxScanned: sortedIDs.count
    ).ids
    let others = newest.filter { unended[$0] == nil }.prefix(limit - running.count)
    for id in others where batches[id] == nil { find(id) { _ in } }
    return running + others.compactMap { batches[$0] }
  }

  /// The number of running batches that this client submitted.
  func runningCount(of owner: String) -> Int {
    running.reduce(0) { $0 + ($1.manifest.owner == owner ? 1 : 0) }
  }

  /// Adds a batch that is in memory: a new one, or one that was restored from the journal.
  func add(_ batch: BatchRecord) {
    batches[batch.id] = batch
    guard batch.manifest.schedule == nil else {
      definitions[batch.id] = batch
      return batch.outcome == nil ? () : remove(batch.id)
    }
    retries.register(batch.id, RetryRecord(batch.manifest))
    insertID(batch.id)
    if let segment = SegmentRecord(batch.manifest, SegmentSummary(batch)) { queues?.segmentAdded(batch.id, segment) }
    if let outcome = batch.outcome {
      registerRestored(batch.id, endedAt: outcome.uptimeAtEnd)
      cache(batch)
    } else {
      retention.recordSubmission(at: uptime.now)
      unended[batch.id] = batch
    }
  }

  /// Adds a batch that ended before this process started, without loading it into memory. `retry` names the tasks of
  /// other batches that it reran, and `segment` describes its position in a queue.
  func add(_ batch: EvictedBatch, _ id: UUIDv7, _ retry: RetryRecord? = nil, _ segment: SegmentRecord? = nil) {
    if let retry { retries.register(id, retry) }
    evicted[id] = batch
    journal.addEvicted(batch)
    insertID(id)
    if let segment { queues?.segmentAdded(id, segment) }
    registerRestored(id, endedAt: batch.endedAt)
  }

  /// Registers a restored ended batch with retention.
  ///
  /// When retention chooses a batch to delete, it considers whether the batch ended after the latest submission of any
  /// batch. Submission times do not survive a restart, so this assumes a submission 1 ms before each restored batch's
  /// end. As a result, only the batch that ended last counts as having ended after the latest submission.
  private func registerRestored(_ id: UUIDv7, endedAt: Int64) {
    uptime.advance(past: endedAt)
    retention.recordSubmission(at: min(endedAt, uptime.now) - 1)
    if !pinned.contains(id) { retention.recordEnd(of: id, at: endedAt) }
  }

  private func insertID(_ id: UUIDv7) {
    // Of two concurrent submissions, the one with the later ID may be added first.
    var index = sortedIDs.count
    while index > 0, sortedIDs[index - 1] > id { index -= 1 }
    sortedIDs.insert(id, at: index)
  }

  func contains(_ id: UUIDv7) -> Bool { batches[id] != nil || evicted[id] != nil }

  func isSegment(_ id: UUIDv7) -> Bool { queues?.isSegment(id) == true }

  // MARK: Ended batches

  func isEvicted(_ id: UUIDv7) -> Bool { evicted[id] != nil }
  var evictedIDs: [UUIDv7: EvictedBatch].Keys { evicted.keys }

  /// Returns up to `count` batch IDs, newest first, optionally filtered by state. Examines at most `maxScanned` IDs.
  /// `last` is the last ID examined, from which the next page continues, or nil at the end of the list.
  func list(before id: UUIDv7?, state: String?, includesSegments: Bool = true, upTo count: Int, maxScanned: Int) -> (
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
      guard let batchState = self.state(of: sortedIDs[index]), state == nil || state == batchState else { continue }
      guard includesSegments || !isSegment(sortedIDs[index]) else { continue }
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
        let batch = BatchRecord(stored, journal: journal.restore(stored), now: uptime.instant)
        batches[id] = batch
        cache(batch)
      }
      for next in loading.removeValue(forKey: id) ?? [] { next(batches[id]) }
    }
  }

  /// Moves a batch from the running batches to the ended ones, which may be evicted and deleted.
  func batchDidEnd(_ batch: BatchRecord) {
    guard definitions[batch.id] == nil else { return remove(batch.id) }
    unended[batch.id] = nil
    if let key = keyOfBatch[batch.id] { runs.finish(batch.id, key) }
    if !pinned.contains(batch.id) { retention.recordEnd(of: batch.id, at: endTime(of: batch.id) ?? uptime.now) }
    cache(batch)
    queues?.batchEnded(batch)
  }

  private func endTime(of id: UUIDv7) -> Int64? { batches[id]?.outcome?.uptimeAtEnd ?? evicted[id]?.endedAt }

  /// Exempts a batch from `--keep` until `unpin`. Call it before the batch ends, or while it is being added.
  func pin(_ id: UUIDv7) { pinned.insert(id) }

  func unpin(_ id: UUIDv7) {
    if pinned.remove(id) != nil, let time = endTime(of: id) { retention.recordEnd(of: id, at: time) }
  }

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
    let evictedBatch = EvictedBatch(endedAt: outcome.uptimeAtEnd, isCancelled: outcome.progress.isCancelled, bytes)
    evicted[id] = evictedBatch
    activity.remove(id)
    journal.addEvicted(evictedBatch)
    return true
  }

  // MARK: Deletion and retention

  /// Deletes an ended batch, or one whose submission was never acknowledged. The idempotency key of an ended batch is
  /// remembered until a day after its end. Calls `then` once the deletion is durable.
  func remove(_ id: UUIDv7, _ then: @escaping () -> Void = {}) {
    let endedAt = endTime(of: id)
    unended[id] = nil
    if let batch = batches.removeValue(forKey: id) {
      activity.remove(id)
      onRemoved(batch)
    } else if let evictedBatch = evicted.removeValue(forKey: id) {
      journal.removeEvicted(evictedBatch)
    } else {
      return then()
    }
    if definitions.removeValue(forKey: id) == nil { countStaleID() }
    retries.forget(id)
    pinned.remove(id)
    queues?.batchRemoved(id)
    let erased = { [weak queues] in
      queues?.deadLetters.batchErased(id)
      then()
    }
    // A tombstone is a small record that remains on disk, so that the idempotency key survives a restart.
    let key = keyOfBatch.removeValue(forKey: id)
    if let key { runs.remove(id, key) }
    guard let key, let until = endedAt.map({ $0 + CoordinatorLimits.idempotencyKeyRetentionMilliseconds }),
      until > uptime.now
    else {
      if let key { keys[key] = nil }
      return journal.drop(id, erased)
    }
    remember(key, of: id, until: until)
    journal.drop(id, leavesTombstone: true, erased)
  }

  /// Remembers the idempotency key of a deleted batch until the given time.
  func remember(_ key: ScopedKey, of id: UUIDv7, until: Int64) {
    keys[key] = .deleted
    deletedBatchKeys.append((until, key, id))
  }

  /// Counts one deleted batch, and compacts `sortedIDs` once more than half of its entries are stale.
  private func countStaleID() {
    staleIDCount += 1
    // The first condition only avoids compacting a tiny array, and borrows an unrelated small limit for that.
    guard staleIDCount > CoordinatorLimits.maxEvictionsAtOnce, staleIDCount * 2 > sortedIDs.count else { return }
    sortedIDs.removeAll { !contains($0) }
    retention.compact(keeping: contains)
    staleIDCount = 0
  }

  /// Deletes used-up pools and ended batches as needed, and returns whether another batch or result fits.
  func freeSpace() -> Bool {
    var dropped = 0
    defer { logDropped(dropped, "the size limit of --keep was reached") }
    while journal.byteCount > retentionPolicy.bytes, dropped < CoordinatorLimits.maxDeletionsPerTurn {
      guard !dropUsedUpPool() else { continue }
      switch decide(bytes: journal.byteCount) {
      case .fits: return true
      case .full: return false
      case .delete(let id): remove(id)
      }
      dropped += 1
    }
    return true
  }

  /// Whether even a small batch would be refused. The margin allows for the new batch itself, which counts toward the
  /// limit while it is still being read.
  func refusesBatches() -> Bool { isFull(adding: 2 * CoordinatorLimits.batchOverheadBytes) }

  /// Whether the size limit is exceeded, and nothing can be deleted now.
  func isFull(adding bytes: Int = 0) -> Bool {
    decide(bytes: journal.byteCount + bytes) == .full && !hasUsedUpPool()
  }

  /// Decides what retention does at this journal size. Dead letters (the failed tasks of queues) count toward the limit
  /// when deleting ended batches, but never cause the journal to be reported as full.
  private func decide(bytes: Int) -> RetentionQueue.Decision {
    let decision = retention.decide(bytes: bytes, at: uptime.now, usage)
    guard decision == .full else { return decision }
    return retention.decide(bytes: bytes - journal.deadLetters.total.stored, at: uptime.now, usage)
  }

  private func logDropped(_ count: Int, _ reason: String) {
    if count > 0 { log.info("batches_dropped", ["batches": "\(count)", "why": reason]) }
  }

  func storedBytes(of id: UUIDv7) -> Int { usage(of: id)?.bytes ?? 0 }

  /// What retention needs to know about a batch: its stored size, its readers, and whether its webhook is still
  /// pending.
  private func usage(of id: UUIDv7) -> RetentionQueue.Usage? {
    guard let batch = batches[id] else {
      return evicted[id].map { RetentionQueue.Usage(bytes: $0.byteCount + CoordinatorLimits.batchOverheadBytes) }
    }
    let bytes = LogID.Kind.allCases.reduce(CoordinatorLimits.batchOverheadBytes) {
      $0 + journal.engine.end(of: LogID(id, $1))
    }
    return RetentionQueue.Usage(bytes: bytes, reads: batch.reads, awaitsCallback: batch.callback?.isPending == true)
  }

  /// Deletes a bounded number of expired batches and idempotency keys.
  ///
  /// - Returns: whether more may have expired, in which case the caller should call again soon.
  @discardableResult func deleteExpired() -> Bool {
    let now = uptime.now
    let oldest = now - retentionPolicy.age.inNanoseconds / 1_000_000
    let expired = retention.takeExpired(before: oldest, count: CoordinatorLimits.maxDeletionsPerTurn, at: now, usage)
    for id in expired { remove(id) }
    var dropped = expired.count
    logDropped(dropped, "they are older than --keep allows")
    while let first = deletedBatchKeys.first, first.until <= now, dropped < CoordinatorLimits.maxDeletionsPerTurn {
      dropped += 1
      _ = deletedBatchKeys.popFirst()
      // A newer batch may have reused the key. The old batch's remaining record is deleted either way.
      if case .deleted? = keys[first.key] { keys[first.key] = nil }
      journal.engine.drop(first.batch, leavesTombstone: false) {}
    }
    // A lost key is remembered for as long as it would have been if its batch had not been lost.
    let lostBefore = min(oldest, now - CoordinatorLimits.idempotencyKeyRetentionMilliseconds)
    while dropped < CoordinatorLimits.maxDeletionsPerTurn, let record = lostKeys.removeFirst(lostBefore: lostBefore) {
      dropped += 1
      journal.engine.drop(record, leavesTombstone: false) {}
    }
    return dropped == CoordinatorLimits.maxDeletionsPerTurn
  }

  // MARK: Idempotency keys

  /// Returns the key's state, or nil if it is unused. A key that was stored without an owner matches every client.
  func use(ofKey key: ScopedKey) -> KeyUse? { keys[key] ?? keys[key.unowned] }
  /// Marks the key as in use while its submission is being read.
  func reserve(key: ScopedKey) { keys[key] = .inProgress }
  func release(key: ScopedKey) { keys[key] = nil }

  /// Records the idempotency key in the batch's manifest, if there is one.
  func bindKey(of batch: BatchManifest) {
    if let key = IdempotencyKey(batch) { bind(key, to: batch.id) }
  }

  func bind(_ key: IdempotencyKey, to batch: UUIDv7) {
    keys[key.scoped] = .accepted(key.digest, batch)
    keyOfBatch[batch] = key.scoped
    runs.add(batch, key, isFinished: unended[batch] == nil)
  }
}
