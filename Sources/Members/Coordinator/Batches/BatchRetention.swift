import Batch
import Clockwork
import Loop
import Net

/// Applies the retention policy (`--keep`), which deletes ended batches by age and total size. `RetentionQueue` decides
/// which. All `Int64` times are milliseconds of `uptime`.
///
/// Guarded by: the loop's thread.
final class BatchRetention: BatchObserver {
  let policy: Retention
  private(set) var limit: StorageLimit
  /// Returns sentences that name what queues keep from retention, and how to free it. They have no final period.
  var adviceOnQueues: () -> [String] = { [] }
  /// Deletes one pool whose items are all used up, to free space. Returns false if there is none.
  var dropUsedUpPool: () -> Bool = { false }
  /// Whether `dropUsedUpPool` would delete a pool.
  var hasUsedUpPool: () -> Bool = { false }
  private let registry: BatchRegistry
  private let keys: IdempotencyKeys
  private let retries: RetryRegistry
  private let journal: Journal
  private let uptime: CumulativeUptime
  private let log: Log
  private var queue: RetentionQueue
  /// The number of batches that were removed since `queue` was last compacted.
  private var staleCount = 0
  /// The segments that their queues still need, which must not be deleted even after they have ended.
  private var pinned: Set<UUIDv7> = []

  init(
    _ policy: Retention, registry: BatchRegistry, keys: IdempotencyKeys, retries: RetryRegistry, journal: Journal,
    uptime: CumulativeUptime, log: Log
  ) {
    self.policy = policy
    self.registry = registry
    self.keys = keys
    self.retries = retries
    self.journal = journal
    self.uptime = uptime
    self.log = log
    limit = StorageLimit(keepBytes: policy.bytes)
    queue = RetentionQueue(limit: policy.bytes, headroom: policy.capacity - policy.bytes)
  }

  var usage: StorageUsage { StorageUsage(of: journal, limit: limit.bytes, unreadBytes: protectedBytes) }

  /// The size of the unread batches that retention does not delete for the sake of new work.
  var protectedBytes: Int { limit.isDisk ? queue.unreadBytes : queue.protectedBytes }

  /// The part of `limit` that new work cannot have.
  var takenShare: Double {
    Double(journal.activeFootprint.stored + journal.deadLetterBytes + protectedBytes) / Double(limit.bytes)
  }

  /// Sentences that name the finished data which retention keeps, and how to free it. They have no final period.
  var advice: [String] {
    guard protectedBytes > limit.bytes / 64 else { return adviceOnQueues() }
    let unread = [
      "Unread batches count too, and `ignareo batches --unread` lists them",
      "`ignareo results ID -o FILE` saves one and lets retention delete it, and `ignareo purge ID` deletes it now",
    ]
    let risk = "Once they take half of --keep, as when a large batch ends or is cancelled, the oldest are deleted"
    return adviceOnQueues() + unread + (limit.isDisk ? [] : [risk])
  }

  /// The error for new work while `freeSpace` returns false.
  var refusal: Problem { QueueAdvice.append(advice, to: .full) }

  // MARK: Batches

  func batchAdded(_ batch: AddedBatch) {
    if batch.segment != nil { pinned.insert(batch.id) }
    for source in batch.retry?.sources ?? [] { queue.recordRead(of: source) }
    guard let endedAt = batch.endedAt else { return queue.recordSubmission(at: uptime.now) }
    uptime.advance(past: endedAt)
    // The choice of a batch to delete considers whether it ended after the latest submission of any batch. Submission
    // times do not survive a restart, so assume one 1 ms before each restored batch's end. As a result, only the batch
    // that ended last counts as having ended after the latest submission.
    queue.recordSubmission(at: min(endedAt, uptime.now) - 1)
    recordEnd(of: batch.id)
  }

  func batchEnded(_ batch: BatchRecord) {
    // The reader of an open batch may have left with the last result, before the batch was closed.
    let progress = batch.readProgress
    if progress.reaches(.seq(batch.resultCount)) || progress.reaches(.index(batch.total)) { recordRead(of: batch) }
    recordEnd(of: batch.id)
  }

  func batchRemoved(_ removal: inout BatchRemoval) {
    pinned.remove(removal.id)
    queue.recordDeletion(of: removal.id)
    staleCount += 1
    guard staleCount > max(registry.count, CoordinatorLimits.minStaleIDsToCompact) else { return }
    queue.compact(keeping: registry.contains)
    staleCount = 0
  }

  func isPinned(_ id: UUIDv7) -> Bool { pinned.contains(id) }
  func isUnread(_ id: UUIDv7) -> Bool { queue.isUnread(id) }

  /// Treats a segment like any other batch from now on.
  ///
  /// - Parameter isReleased: whether the queue's consumers no longer need the segment, which then counts as read.
  func unpin(_ id: UUIDv7, isReleased: Bool) {
    if pinned.remove(id) != nil { recordEnd(of: id, isReleased: isReleased) }
  }

  /// Records that a client has read an ended batch to its end.
  func recordRead(of batch: BatchRecord) {
    guard !batch.readProgress.isComplete else { return }
    batch.readProgress.isComplete = true
    batch.journal.markRead()
    queue.recordRead(of: batch.id)
  }

  private func recordEnd(of id: UUIDv7, isReleased: Bool = false) {
    guard !pinned.contains(id), let time = registry.endTime(of: id) else { return }
    let isRead = isReleased || registry.isRead(id) || retries.hasRetries(id)
    queue.recordEnd(of: id, at: time, bytes: registry.storedBytes(of: id), isRead: isRead)
  }

  /// A batch's stored size, and what still needs it. Nil if it has been deleted.
  private func usage(of id: UUIDv7) -> RetentionQueue.Usage? {
    guard registry.contains(id) else { return nil }
    let bytes = registry.storedBytes(of: id)
    let hasSource = retries.sources(of: id).contains { registry.contains($0) && !pinned.contains($0) }
    guard let batch = registry[id] else { return RetentionQueue.Usage(bytes: bytes, hasSource: hasSource) }
    return RetentionQueue.Usage(
      bytes: bytes, reads: batch.reads, awaitsCallback: batch.callback?.isPending == true, hasSource: hasSource,
      isSegment: batch.manifest.kind.isSegment)
  }

  // MARK: Size

  /// Updates `limit` after a measurement of the disk.
  func resize(freeBytes: Int) {
    let unwritten = journal.engine.pendingBytes + journal.writer.machine.queued.bytes
    limit = StorageLimit(keepBytes: policy.bytes, journalBytes: journal.byteCount - unwritten, freeBytes: freeBytes)
    keys.additions.storageLimit = limit
  }

  /// Deletes used-up pools and ended batches as needed, and returns whether another batch or result fits `--keep`.
  func freeSpace() -> Bool {
    var dropped = 0
    defer { logDropped(dropped, "the size limit of \(limit.name) was reached") }
    while journal.byteCount > limit.bytes, dropped < CoordinatorLimits.maxDeletionsPerTurn {
      guard !dropUsedUpPool() else { continue }
      let graceBytes = journal.engine.failure == .full ? 0 : limit.bytes / 16
      let read = limit.isDisk ? queue.oldestRead(at: uptime.now, graceBytes: graceBytes, usage(of:)) : nil
      switch read.map(RetentionQueue.Decision.delete) ?? decide(bytes: journal.byteCount) {
      case .fits: return true
      case .full: return false
      case .delete(let id): registry.remove(id)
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

  private func decide(bytes: Int) -> RetentionQueue.Decision {
    queue.decide(bytes: bytes, deadLetterBytes: journal.deadLetterBytes, at: uptime.now, usage(of:))
  }

  // MARK: Age

  /// Deletes a bounded number of expired batches and idempotency keys.
  ///
  /// - Returns: whether more may have expired, in which case the caller should call again soon.
  @discardableResult func deleteExpired() -> Bool {
    let limit = CoordinatorLimits.maxDeletionsPerTurn
    let now = uptime.now
    let oldestEnd = now - policy.ageInMilliseconds
    let expired = queue.takeExpired(before: oldestEnd, count: limit, at: now, usage(of:))
    for id in expired { registry.remove(id) }
    logDropped(expired.count, "they are older than --keep allows")
    return keys.deleteExpired(upTo: limit - expired.count, oldestEnd: oldestEnd)
  }

  private func logDropped(_ count: Int, _ reason: @autoclosure () -> String) {
    if count > 0 { log.info("batches_dropped", ["batches": "\(count)", "why": reason()]) }
  }
}
