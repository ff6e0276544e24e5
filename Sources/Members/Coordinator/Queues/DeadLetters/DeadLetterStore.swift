import Batch
import Clockwork
import Loop

/// Owns the dead letter logs of all queues, from creation to deletion. A queue is a chain of batches (segments), and
/// each segment's dead letter log holds copies of its failed tasks.
///
/// A log is kept at least until its segment's deletion is durable. If it were deleted earlier, a restarted coordinator
/// would copy already retried tasks again.
///
/// Guarded by: the loop's thread.
final class DeadLetterStore {
  private let registry: BatchRegistry
  private let journal: Journal
  private let batchRetention: BatchRetention
  private let uptime: CumulativeUptime
  private let log: Log
  private let loop: EventLoop
  /// The dead letter logs, by segment ID.
  private var logs: [UUIDv7: DeadLetterLog] = [:]
  /// The segments that have a log, by queue ID.
  private var segmentsByQueue: [UUIDv7: Set<UUIDv7>] = [:]
  /// The segments that were deleted but whose logs remain.
  private var deletedSegments: Set<UUIDv7> = []
  /// The segments whose logs remain although their queue was removed.
  private var orphans: Set<UUIDv7> = []
  /// Counts the logs' dead letters, and decides which logs of deleted segments have expired.
  private(set) var retention: DeadLetterRetention
  /// Logs that are no longer needed. They are deleted a bounded number at a time.
  private var garbage = FIFO<DeadLetterLog>()
  private var sweepTimer: LoopTimer?
  /// The timestamps in the IDs of the batches and logs that were unreadable at startup. A log's ID has the same
  /// timestamp as its segment's ID, so a match means that the segment may have an unreadable log.
  private var unreadableTimes: Set<Int64> = []
  private var random = SystemRandomNumberGenerator()
  /// Called when dead letters are lost, with the log's name (its queue and segment), the number lost, and the cause.
  var onDropped: (DeadLetterLogName, _ count: Int, _ cause: String) -> Void = { _, _, _ in }

  init(
    _ registry: BatchRegistry, _ journal: Journal, _ batchRetention: BatchRetention, _ uptime: CumulativeUptime,
    log: Log, on loop: EventLoop
  ) {
    self.registry = registry
    self.journal = journal
    self.batchRetention = batchRetention
    self.uptime = uptime
    self.log = log
    self.loop = loop
    retention = DeadLetterRetention(age: batchRetention.policy.ageInMilliseconds)
  }

  subscript(segment: UUIDv7) -> DeadLetterLog? { logs[segment] }
  var all: some Collection<DeadLetterLog> { logs.values }

  func logs(of queue: UUIDv7) -> [DeadLetterLog] { (segmentsByQueue[queue] ?? []).compactMap { logs[$0] } }

  /// Whether a request may copy the failures of a segment that its queue still needs. The quota has not counted those
  /// copies, which could double the size of a queue whose consumer is stuck. The margin lets a queue that its dead
  /// letters have filled show those of its newest segments too.
  var hasSpaceForEarlyCopy: Bool {
    batchRetention.takenShare < 17 / 16 || retention.bytes < CoordinatorLimits.exemptDeadLetterBytes
  }

  /// The number of the queue's dead letters that will soon expire.
  func expiringSoon(in queue: UUIDv7) -> Int { retention.expiringSoon(in: queue, at: uptime.now) }

  /// Returns the segment's log, creating it if necessary.
  func open(_ name: DeadLetterLogName) -> DeadLetterLog {
    if let log = logs[name.segment] { return log }
    let id = UUIDv7(at: name.segment.time, using: &random)
    let pool = journal.createPool(
      PoolManifest(id: id, name: name.text, createdAt: WallClock.now, use: .once))
    let hasUnreadableLog = unreadableTimes.contains(id.time.milliseconds)
    let log = DeadLetterLog(name, DeadLetterIndex(), isCorrupt: hasUnreadableLog, pool, journal.writer)
    insert(log)
    return log
  }

  /// Returns a reader for the log's items that are in `state`.
  ///
  /// - Parameter select: maps a dead letter to a value, or to nil to skip it. May be called off the event loop.
  func walk<Value>(
    _ log: DeadLetterLog, _ state: DeadLetterIndex.State, select: @escaping @Sendable (DeadLetter) -> Value?
  ) -> DeadLetterWalk<Value> {
    // A retry adds each piece (group of items read together) to the queue at once, so a piece must be much smaller than
    // a segment.
    let pieceBytes = min(CoordinatorLimits.deadLetterPieceBytes, max(1, batchRetention.limit.bytes / 64))
    return DeadLetterWalk(log, state, in: self, pieceBytes: pieceBytes, on: loop, select: select)
  }

  private func insert(_ log: DeadLetterLog) {
    logs[log.name.segment] = log
    segmentsByQueue[log.name.queue, default: []].insert(log.name.segment)
    log.onChanged = { [weak self] in self?.review($0) }
    log.onUnpinned = { [weak self] in
      self?.review($0)
      self?.sweep()
    }
  }

  // MARK: Startup

  /// Restores the logs, which the journal stores as pools (durable lists of items). Call this before the batches are
  /// restored.
  func restore(_ pools: [PoolRecovery]) {
    unreadableTimes = Set(unreadableIDs.map(\.time.milliseconds))
    let recovered = pools.compactMap { recovery in recovery.manifest.map { (manifest: $0, recovery: recovery) } }
    for (manifest, recovery) in recovered.sorted(by: { $0.manifest.createdAt < $1.manifest.createdAt }) {
      guard let name = DeadLetterLogName(manifest.name) else { continue }
      // A segment gets a second log if its first one is unreadable. If the first is later repaired, keep the newer log,
      // because that one was in use.
      let repaired = logs[name.segment]
      if let repaired { garbage.append(repaired) }
      if !recovery.corruptionReports.isEmpty {
        log.error(
          "pool_damaged", ["pool": manifest.name, "what": recovery.corruptionReports.joined(separator: "; ")])
      }
      let isCorrupt =
        repaired != nil || !recovery.corruptionReports.isEmpty
        || unreadableTimes.contains(manifest.id.time.milliseconds)
      let pool = journal.restorePool(manifest.id, recovery)
      insert(DeadLetterLog(name, DeadLetterIndex(recovery, of: name), isCorrupt: isCorrupt, pool, journal.writer))
    }
  }

  /// Finds the restored logs whose segment or queue no longer exists, and starts deleting those that are not needed.
  /// Call this once all batches are restored.
  ///
  /// - Parameter queues: the IDs of the queues that have a readable segment.
  func start(queues: Set<UUIDv7>) {
    let unreadable = Set(unreadableIDs)
    for (segment, log) in logs where !registry.contains(segment) && !unreadable.contains(segment) {
      if !queues.contains(log.name.queue) {
        // The queue may still exist, with its segments among the unreadable batches.
        guard journal.unreadablePaths.isEmpty else { continue }
        orphans.insert(segment)
      }
      deletedSegments.insert(segment)
    }
    for log in logs.values.sorted(by: { $0.index.copiedAt < $1.index.copiedAt }) { review(log) }
    sweep()
  }

  private var unreadableIDs: [UUIDv7] {
    journal.unreadablePaths.compactMap { $0.split(separator: "/").last.flatMap { UUIDv7($0) } }
  }

  // MARK: Deletion

  /// Call this when the segment's queue has left it to retention.
  func segmentReleased(_ id: UUIDv7) { if let log = logs[id] { review(log) } }

  /// Call this when the journal has finished deleting the batch.
  func batchErased(_ id: UUIDv7) {
    guard let log = logs[id], !journal.engine.hasFailedToDrop(id) else { return }
    deletedSegments.insert(id)
    review(log)
    sweep()
  }

  /// Marks the logs of a removed queue as unneeded. Each is deleted once its segment is.
  func queueRemoved(_ queue: UUIDv7) {
    for log in logs(of: queue).sorted(by: { $0.name.segment < $1.name.segment }) {
      orphans.insert(log.name.segment)
      review(log)
    }
    sweep()
  }

  /// Exempts the queue's logs from retention while its dead letters are retried (added to the queue again). The added
  /// tasks can cause older segments to be deleted, which must not drop the dead letters that the retry has yet to read.
  func suspendRetention(_ queue: UUIDv7) { retention.exemptQueues.insert(queue) }

  func resumeRetention(_ queue: UUIDv7) {
    retention.exemptQueues.remove(queue)
    sweep()
  }

  /// Discards items whose records are corrupt, because they can be neither shown nor retried.
  func dropCorrupt(_ items: [Int], of log: DeadLetterLog) {
    onDropped(log.name, items.count, "their records are corrupt")
    log.settle(items, as: .dismissed)
  }

  /// Discards a log that is no longer needed, or else records its state.
  private func review(_ log: DeadLetterLog) {
    let segment = log.name.segment
    guard logs[segment] === log else { return }
    let mayDelete = deletedSegments.contains(segment) && !log.isPinned
    let isNeeded = log.index.pending > 0 && !orphans.contains(segment)
    guard isNeeded || !mayDelete else { return discard(log) }
    // A log that only waits for its segment's deletion takes no quota if retention may delete that segment.
    let bytes = isNeeded || batchRetention.isPinned(segment) ? log.byteCount : 0
    record(
      log.name, .init(pending: log.index.pending, bytes: bytes, copiedAt: log.index.copiedAt, mayExpire: mayDelete))
  }

  private func record(_ name: DeadLetterLogName, _ state: DeadLetterRetention.Log?) {
    retention.update(name, state)
    journal.deadLetterBytes = retention.bytes
  }

  /// Forgets a log, and queues it for deletion by `sweep`.
  private func discard(_ log: DeadLetterLog) {
    let name = log.name
    logs[name.segment] = nil
    segmentsByQueue[name.queue]?.remove(name.segment)
    if segmentsByQueue[name.queue]?.isEmpty == true { segmentsByQueue[name.queue] = nil }
    deletedSegments.remove(name.segment)
    orphans.remove(name.segment)
    record(name, nil)
    garbage.append(log)
  }

  /// Deletes the logs that are no longer needed, and those that are older than `--keep` allows.
  func sweep() {
    for _ in 0..<CoordinatorLimits.maxDeletionsPerTurn {
      if let log = garbage.popFirst() {
        log.remove()
      } else if let name = retention.nextExpired(at: uptime.now), let log = logs[name.segment] {
        expire(log)
      } else {
        return
      }
    }
    guard sweepTimer?.isPending != true else { return }
    sweepTimer = loop.schedule(after: CoordinatorLimits.retentionStep) { [weak self] in self?.sweep() }
  }

  /// Drops an expired log. One that has been pinned since (is in use) is considered again when it is unpinned.
  private func expire(_ log: DeadLetterLog) {
    guard !log.isPinned else { return review(log) }
    discard(log)
    onDropped(log.name, log.index.pending, "they are older than --keep allows")
  }

  func close() { sweepTimer?.cancel() }
}
