import Batch
import Clockwork
import Loop

/// The key of a submission, and what came under it.
struct IdempotencyKey: Sendable {
  let scoped: ScopedKey
  let digest: BatchManifest.Digest

  /// Nil for a batch that came without one.
  init?(_ manifest: BatchManifest) {
    guard let text = manifest.idempotencyKey, let digest = manifest.digest else { return nil }
    (scoped, self.digest) = (ScopedKey(text, owner: manifest.owner), digest)
  }
}

/// All batches that the coordinator knows, and the idempotency keys under which they came.
///
/// Those that run are in memory, and those of the ended ones that were used last. Of the others it has a few bytes
/// each, and reads the rest when somebody asks.
/// Guarded by: the loop's thread.
final class BatchBook {
  /// What a key was used for.
  enum KeyUse {
    /// The submission is still being read.
    case reading
    case taken(BatchManifest.Digest, UUIDv7)
    /// Its batch is no longer kept.
    case gone
  }

  let journal: Journal
  let keep: Retention
  let log: Log
  /// Ended batches that stay in memory.
  var endedInMemory = CoordinatorLimits.endedInMemory
  /// By which batches grow old.
  var worked: WorkedTime
  private var batches: [UUIDv7: BatchRecord] = [:]
  /// Of them those that have not ended.
  private var unended: [UUIDv7: BatchRecord] = [:]
  private var shelf: [UUIDv7: ShelvedBatch] = [:]
  /// Ended ones in memory, those that were used the longest time ago first.
  private var recent = FIFO<UUIDv7>()
  /// Who waits for one that is being read.
  private var loading: [UUIDv7: [(BatchRecord?) -> Void]] = [:]
  /// Ascending: ids are born in order. Some may be gone.
  private var order: [UUIDv7] = []
  private var goneOfOrder = 0
  private var retention: RetentionQueue
  /// Batches that stay out of `retention` when they have ended.
  private var pinned: Set<UUIDv7> = []
  private var keys: [ScopedKey: KeyUse] = [:]
  private var keyOfBatch: [UUIDv7: ScopedKey] = [:]
  var lostKeys = LostKeys()
  var retries = RetryBook()
  weak var queues: QueueRegistry?
  private(set) var activity = ActivityRoom(CoordinatorLimits.activityBytes)
  /// Keys whose batches are gone, and until when they are remembered: in that order, more or less.
  private var goneKeys = FIFO<(until: Int64, key: ScopedKey, batch: UUIDv7)>()
  /// The directories of batches and pools that the start could not read.
  var unreadablePaths: [String] = []
  /// Pools that are not served, because a batch that may take from them is unreadable.
  var withheldPools: [UUIDv7] = []
  /// Drops something else that nobody needs any more; false when there is nothing.
  var dropUsedUp: () -> Bool = { false }
  /// Whether `dropUsedUp` would drop something.
  var hasUsedUp: () -> Bool = { false }
  /// Told of each batch that is no longer kept.
  var onRemoved: (BatchRecord) -> Void = { _ in }

  init(journal: Journal, keep: Retention, worked: WorkedTime, log: Log) {
    (self.journal, self.keep, self.worked, self.log) = (journal, keep, worked, log)
    retention = RetentionQueue(limit: keep.bytes, headroom: keep.capacity - keep.bytes)
  }

  /// One that is in memory, as all are that run.
  subscript(id: UUIDv7) -> BatchRecord? { batches[id] }

  /// Those in memory, in no order.
  var all: some Sequence<BatchRecord> { batches.values }

  /// Those that have not ended, in no order.
  var running: some Collection<BatchRecord> { unended.values }

  /// However they stand, in memory or not.
  var count: Int { batches.count + shelf.count }

  /// For a short list: the newest of those that run, then of the others. Those that only the disk has are read now and
  /// are there the next time.
  func shortList(of most: Int, segments: Bool = true) -> [BatchRecord] {
    let running = running.filter { segments || !isSegment($0.id) }.sorted { $0.id > $1.id }.prefix(most)
    let newest = list(before: nil, state: nil, segments: segments, upTo: most + running.count, looks: order.count).ids
    let others = newest.filter { unended[$0] == nil }.prefix(most - running.count)
    for id in others where batches[id] == nil { find(id) { _ in } }
    return running + others.compactMap { batches[$0] }
  }

  /// How many batches run that came with that token.
  func running(of owner: String) -> Int {
    running.reduce(0) { $0 + ($1.manifest.owner == owner ? 1 : 0) }
  }

  func add(_ batch: BatchRecord) {
    batches[batch.id] = batch
    retries.note(batch.id, RetryRecord(batch.manifest))
    place(batch.id)
    if let segment = SegmentRecord(batch.manifest, SegmentSummary(batch)) { queues?.segmentAdded(batch.id, segment) }
    if let outcome = batch.outcome {
      noteRestored(batch.id, endedAt: outcome.workedAt)
      cache(batch)
    } else {
      retention.noteSubmission(at: worked.now)
      unended[batch.id] = batch
    }
  }

  /// One that had ended before this process began.
  func add(_ batch: ShelvedBatch, _ id: UUIDv7, _ retry: RetryRecord? = nil, _ segment: SegmentRecord? = nil) {
    if let retry { retries.note(id, retry) }
    shelf[id] = batch
    journal.noteShelved(batch)
    place(id)
    if let segment { queues?.segmentAdded(id, segment) }
    noteRestored(id, endedAt: batch.endedAt)
  }

  /// Submission times are not stored, so only the batch that finished last counts as having just finished.
  private func noteRestored(_ id: UUIDv7, endedAt: Int64) {
    worked.advance(past: endedAt)
    retention.noteSubmission(at: min(endedAt, worked.now) - 1)
    if !pinned.contains(id) { retention.noteEnd(of: id, at: endedAt) }
  }

  private func place(_ id: UUIDv7) {
    // Of two submissions that are under way together, the later one may be there first.
    var place = order.count
    while place > 0, order[place - 1] > id { place -= 1 }
    order.insert(id, at: place)
  }

  func isThere(_ id: UUIDv7) -> Bool { batches[id] != nil || shelf[id] != nil }

  func isSegment(_ id: UUIDv7) -> Bool { queues?.isSegment(id) == true }

  // MARK: Ended batches

  func isShelved(_ id: UUIDv7) -> Bool { shelf[id] != nil }
  var shelvedIDs: [UUIDv7: ShelvedBatch].Keys { shelf.keys }

  /// Newest first: up to so many ids, of this state where one is given, and those that were looked at beside.
  func list(before id: UUIDv7?, state: String?, segments: Bool = true, upTo count: Int, looks: Int) -> (
    ids: [UUIDv7], last: UUIDv7?
  ) {
    var (low, high) = (0, order.count)
    while let id, low < high {
      let middle = (low + high) / 2
      if order[middle] < id { low = middle + 1 } else { high = middle }
    }
    let end = id == nil ? order.count : low
    let start = max(0, end - looks)
    var ids: [UUIDv7] = []
    for place in (start..<end).reversed() {
      guard let found = self.state(of: order[place]), state == nil || state == found else { continue }
      guard segments || !isSegment(order[place]) else { continue }
      ids.append(order[place])
      if ids.count == count { return (ids, order[place]) }
    }
    return (ids, start == 0 ? nil : order[start])
  }

  private func state(of id: UUIDv7) -> String? {
    batches[id].map { BatchDocument.state(of: $0) } ?? shelf[id].map { $0.isCancelled ? "cancelled" : "done" }
  }

  /// Finds a batch, on the disk if need be; nil for one that is not there, or cannot be read now.
  func find(_ id: UUIDv7, _ then: @escaping (BatchRecord?) -> Void) {
    guard batches[id] == nil, let shelved = shelf[id] else { return then(batches[id]) }
    loading[id, default: []].append(then)
    guard loading[id]?.count == 1 else { return }
    journal.readEnded(id) { [self] kept in
      // It may have been dropped meanwhile.
      if let kept, shelf.removeValue(forKey: id) != nil {
        journal.unshelve(shelved)
        let batch = BatchRecord(kept, journal: journal.restore(kept), now: worked.instant)
        batches[id] = batch
        cache(batch)
      }
      for next in loading.removeValue(forKey: id) ?? [] { next(batches[id]) }
    }
  }

  func noteEnded(_ batch: BatchRecord) {
    unended[batch.id] = nil
    if !pinned.contains(batch.id) { retention.noteEnd(of: batch.id, at: endTime(of: batch.id) ?? worked.now) }
    cache(batch)
    queues?.batchEnded(batch)
  }

  private func endTime(of id: UUIDv7) -> Int64? { batches[id]?.outcome?.workedAt ?? shelf[id]?.endedAt }

  /// Exempts a batch from `--keep` until `unpin`. Call it before the batch ends, or while it is being added.
  func pin(_ id: UUIDv7) { pinned.insert(id) }

  func unpin(_ id: UUIDv7) {
    if pinned.remove(id) != nil, let time = endTime(of: id) { retention.noteEnd(of: id, at: time) }
  }

  /// Keeps a finished batch in memory, and evicts the least recently used ones.
  private func cache(_ batch: BatchRecord) {
    for id in activity.add(batch.id, batch.figures.activityBytes) { batches[id]?.forgetActivity() }
    guard journal.engine.isDurable else { return }
    recent.append(batch.id)
    var looks = CoordinatorLimits.shelvedAtOnce
    while recent.count > endedInMemory, looks > 0, let id = recent.popFirst() {
      looks -= 1
      if !shelve(id) { recent.append(id) }
    }
  }

  /// False while somebody uses it still, or something of it is on its way to the disk.
  private func shelve(_ id: UUIDv7) -> Bool {
    guard var batch = batches.removeValue(forKey: id) else { return true }
    guard let outcome = batch.outcome, isKnownUniquelyReferenced(&batch), let bytes = journal.shelve(id) else {
      batches[id] = batch
      return false
    }
    let shelved = ShelvedBatch(endedAt: outcome.workedAt, isCancelled: outcome.progress.isCancelled, bytes)
    shelf[id] = shelved
    activity.remove(id)
    journal.noteShelved(shelved)
    return true
  }

  // MARK: What is no longer kept

  /// Deletes an ended batch, or one that nobody was promised; its key is remembered for a day. Calls `then` once no
  /// later coordinator can find it.
  func remove(_ id: UUIDv7, _ then: @escaping () -> Void = {}) {
    let endedAt = endTime(of: id)
    unended[id] = nil
    if let batch = batches.removeValue(forKey: id) {
      activity.remove(id)
      onRemoved(batch)
    } else if let shelved = shelf.removeValue(forKey: id) {
      journal.unshelve(shelved)
    } else {
      return then()
    }
    forgetPlace()
    retries.forget(id)
    pinned.remove(id)
    queues?.batchRemoved(id)
    let erased = { [weak queues] in
      queues?.deadLetters.batchErased(id)
      then()
    }
    let key = keyOfBatch.removeValue(forKey: id)
    guard let key, let until = endedAt.map({ $0 + CoordinatorLimits.keysKept }), until > worked.now else {
      if let key { keys[key] = nil }
      return journal.drop(id, erased)
    }
    remember(key, of: id, until: until)
    journal.drop(id, leavesEnd: true, erased)
  }

  /// A batch that is gone already, of which an earlier coordinator has left the key.
  func remember(_ key: ScopedKey, of id: UUIDv7, until: Int64) {
    keys[key] = .gone
    goneKeys.append((until, key, id))
  }

  private func forgetPlace() {
    goneOfOrder += 1
    guard goneOfOrder > CoordinatorLimits.shelvedAtOnce, goneOfOrder * 2 > order.count else { return }
    order.removeAll { !isThere($0) }
    retention.compact(keeping: isThere)
    goneOfOrder = 0
  }

  /// Deletes finished batches as needed, and returns whether another batch or result fits.
  func makeRoom() -> Bool {
    var dropped = 0
    defer { tellDropped(dropped, "the size limit of --keep was reached") }
    while journal.byteCount > keep.bytes, dropped < CoordinatorLimits.droppedAtOnce {
      guard !dropUsedUp() else { continue }
      switch decide(bytes: journal.byteCount) {
      case .fits: return true
      case .full: return false
      case .delete(let id): remove(id)
      }
      dropped += 1
    }
    return true
  }

  /// Whether even a small batch would be refused. A batch counts toward the limit while it is still being read.
  func refusesBatches() -> Bool { isFull(adding: 2 * CoordinatorLimits.batchBytes) }

  /// Whether the size limit is exceeded, and nothing can be deleted now.
  func isFull(adding bytes: Int = 0) -> Bool {
    decide(bytes: journal.byteCount + bytes) == .full && !hasUsedUp()
  }

  /// Dead letters displace finished batches, but never stop the work.
  private func decide(bytes: Int) -> RetentionQueue.Decision {
    let decision = retention.decide(bytes: bytes, at: worked.now, usage)
    guard decision == .full else { return decision }
    return retention.decide(bytes: bytes - journal.deadLetters.total.stored, at: worked.now, usage)
  }

  private func tellDropped(_ count: Int, _ why: String) {
    if count > 0 { log.info("batches_dropped", ["batches": "\(count)", "why": why]) }
  }

  func storedBytes(of id: UUIDv7) -> Int { usage(of: id)?.bytes ?? 0 }

  private func usage(of id: UUIDv7) -> RetentionQueue.Usage? {
    guard let batch = batches[id] else {
      return shelf[id].map { RetentionQueue.Usage(bytes: $0.byteCount + CoordinatorLimits.batchBytes) }
    }
    let bytes = LogID.Kind.allCases.reduce(CoordinatorLimits.batchBytes) { $0 + journal.engine.end(of: LogID(id, $1)) }
    return RetentionQueue.Usage(bytes: bytes, reads: batch.reads, awaitsCallback: batch.callback?.isPending == true)
  }

  /// Deletes a bounded number of expired batches and idempotency keys.
  ///
  /// - Returns: whether there may be more, so that it should be soon.
  @discardableResult func dropOld() -> Bool {
    let now = worked.now
    let oldest = now - keep.age.inNanoseconds / 1_000_000
    let expired = retention.takeEnded(before: oldest, count: CoordinatorLimits.droppedAtOnce, at: now, usage)
    for id in expired { remove(id) }
    var dropped = expired.count
    tellDropped(dropped, "they are older than --keep allows")
    while let first = goneKeys.first, first.until <= now, dropped < CoordinatorLimits.droppedAtOnce {
      dropped += 1
      _ = goneKeys.popFirst()
      // A later batch may have the key by now; what is left of this one goes all the same.
      if case .gone? = keys[first.key] { keys[first.key] = nil }
      journal.engine.drop(first.batch, leavesEnd: false) {}
    }
    // As long as the lost batch would have kept its key.
    let lostBefore = min(oldest, now - CoordinatorLimits.keysKept)
    while dropped < CoordinatorLimits.droppedAtOnce, let record = lostKeys.removeFirst(lostBefore: lostBefore) {
      dropped += 1
      journal.engine.drop(record, leavesEnd: false) {}
    }
    return dropped == CoordinatorLimits.droppedAtOnce
  }

  // MARK: Idempotency keys

  func use(ofKey key: ScopedKey) -> KeyUse? { keys[key] ?? keys[key.unowned] }
  func reserve(key: ScopedKey) { keys[key] = .reading }
  func release(key: ScopedKey) { keys[key] = nil }

  /// The key and what came under it, as the batch's manifest says.
  func bindKey(of batch: BatchManifest) {
    if let key = IdempotencyKey(batch) { bind(key, to: batch.id) }
  }

  func bind(_ key: IdempotencyKey, to batch: UUIDv7) {
    keys[key.scoped] = .taken(key.digest, batch)
    keyOfBatch[batch] = key.scoped
  }
}
