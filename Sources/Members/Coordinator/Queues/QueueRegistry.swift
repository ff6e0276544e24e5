import Batch
import Clockwork
import Loop
import Net

/// All queues of the coordinator. A queue is a chain of batches (segments). Only the newest segment accepts tasks, and
/// a rotation replaces it with a new one. A failed task is copied to a separate log as a dead letter, which is pending
/// until a retry resolves it. Retention is the automatic deletion of old batches.
///
/// The journal stores only the segments, so this registry learns of queues from the `BatchRegistry`, both at startup
/// and while running.
///
/// Guarded by: the loop's thread.
final class QueueRegistry: BatchObserver {
  let deadLetters: DeadLetterStore
  let keyLogs: KeyLogStore
  private let keys: AdditionKeys
  private let dispatcher: Dispatcher
  private let registry: BatchRegistry
  private let retention: BatchRetention
  private let journal: Journal
  private let uptime: CumulativeUptime
  private let controller: BatchController
  private let keeper: ResultKeeper
  private let loop: EventLoop
  private let log: Log
  private let copier: DeadLetterCopier
  private let factory: SegmentFactory
  /// Includes the queues that are being removed.
  private var queuesByID: [UUIDv7: QueueRecord] = [:]
  private var queuesByName: [String: QueueRecord] = [:]
  /// Each segment's queue and its number in the chain, by batch ID.
  private var segments: [UUIDv7: (queue: QueueRecord, number: Int)] = [:]
  /// The requests that wait for a queue's first segment to be created, by queue name.
  private var creations: [String: WaitList] = [:]
  /// The removals in progress, by queue ID.
  private var removals: [UUIDv7: QueueRemoval] = [:]

  init(
    factory: SegmentFactory, deadLetters: DeadLetterStore, copier: DeadLetterCopier, keys: AdditionKeys,
    dispatcher: Dispatcher,
    registry: BatchRegistry, retention: BatchRetention, journal: Journal, uptime: CumulativeUptime,
    controller: BatchController, keeper: ResultKeeper, loop: EventLoop, log: Log
  ) {
    self.factory = factory
    self.dispatcher = dispatcher
    self.registry = registry
    self.retention = retention
    self.journal = journal
    self.uptime = uptime
    self.controller = controller
    self.keeper = keeper
    self.loop = loop
    self.log = log
    self.deadLetters = deadLetters
    self.copier = copier
    self.keys = keys
    keyLogs = KeyLogStore(keys, journal, log: log)
    keys.onForgotten = { [weak self] in self?.queuesByID[$0]?.keys.prune() }
    copier.queues = self
    deadLetters.onDropped = { [weak self] in self?.reportDropped($1, of: $0, $2) }
  }

  subscript(name: String) -> QueueRecord? { queuesByName[name] }
  /// All queues, in no particular order.
  var all: some Collection<QueueRecord> { queuesByName.values }
  var segmentCount: Int { segments.count }
  var sortedByName: [QueueRecord] { queuesByName.values.sorted { $0.name < $1.name } }

  /// The size of the finished segments that retention may not delete.
  var pinnedBytes: Int { queuesByName.values.reduce(0) { $0 + $1.chain.finished.pinnedBytes } }

  func isSegment(_ batch: UUIDv7) -> Bool { segments[batch] != nil }

  /// Nil unless the batch is a segment of a queue that exists.
  func locate(_ batch: UUIDv7) -> (queue: QueueRecord, segment: QueueChain.Segment)? {
    guard let (queue, number) = segments[batch], !queue.isDropped else { return nil }
    return queue.chain[number].map { (queue, $0) }
  }

  // MARK: Creating and dropping

  /// Creates a queue. If another request is already creating it, only waits for that request.
  ///
  /// - Parameters:
  ///   - holds: whether the queue keeps results until a consumer acknowledges them.
  ///   - options: a digest of the options with which the queue is created.
  /// - Precondition: no queue has the name.
  func create(
    _ name: String, holds: Bool, options: String, _ configuration: SegmentFactory.Configuration,
    _ completion: @escaping (_ isCreator: Bool, Problem?) -> Void
  ) {
    if let creation = creations[name] { return creation.wait { completion(false, $0) } }
    guard queuesByName.count + creations.count < CoordinatorLimits.maxQueues else {
      return completion(false, QueueProblem.tooManyQueues)
    }
    let creation = WaitList(on: loop)
    creations[name] = creation
    creation.wait { completion(true, $0) }
    factory.create(
      configuration, membership: { QueueMembership(queue: $0, name: name, holdsResults: holds, optionsDigest: options) }
    ) {
      [self] created in
      creations[name] = nil
      switch created {
      case .failure(let problem): creation.resumeAll(problem)
      case .success(let segment):
        // A queue's ID is the ID of its first segment, for which `batchAdded` has already been called.
        queuesByName[name] = queuesByID[segment.id]
        queuesByName[name]?.start()
        creation.resumeAll(nil)
      }
    }
  }

  /// Starts removing the queue. Its name can be reused immediately.
  ///
  /// - Precondition: no rotation of the queue is in progress.
  func drop(_ queue: QueueRecord, _ report: @escaping (QueueRemoval.Progress) -> Void = { _ in }) {
    if queuesByName[queue.name] === queue { queuesByName[queue.name] = nil }
    queue.markDropped()
    journal.grantReserve(to: queue.unfinished)
    let removal = QueueRemoval(queue, registry, controller, on: loop) {
      [weak self, id = queue.membership.queue] progress in
      if progress == .complete { self?.queueRemoved(id) }
      report(progress)
    }
    removals[queue.membership.queue] = removal
    removal.start()
  }

  private func queueRemoved(_ id: UUIDv7) {
    deadLetters.queueRemoved(id)
    keyLogs.remove(id)
    keys.remove(.queue(id))
  }

  // MARK: Segments

  /// Adds a new or restored segment to its queue, and creates the queue's record if there is none yet.
  func batchAdded(_ batch: AddedBatch) {
    guard let record = batch.segment else { return }
    let membership = record.membership
    let number = record.membership.number
    let queue =
      queuesByID[membership.queue]
      ?? QueueRecord(
        membership, owner: record.owner, factory,
        QueueKeys(of: membership.queue, keys, keyLogs, registry, journal, on: loop), deadLetters, copier,
        dispatcher: dispatcher, registry: registry,
        retention: retention, journal: journal, uptime: uptime, controller: controller, keeper: keeper, loop: loop)
    queuesByID[membership.queue] = queue
    // A segment number is reused if its batch is unreadable. Once that batch is repaired, two segments have the same
    // number, and the one that was added first becomes an ordinary batch.
    if let duplicate = queue.chain[number] {
      segments[duplicate.id] = nil
      queue.detachSegment(number)
    }
    segments[batch.id] = (queue, number)
    queue.insert(batch.id, record)
  }

  func batchEnded(_ batch: BatchRecord) {
    guard let (queue, number) = segments[batch.id], let summary = SegmentSummary(batch) else { return }
    queue.finish(number, summary)
    if let removal = removals[queue.membership.queue] { removal.proceed() } else { queue.releaseSegments() }
  }

  /// Call this when the coordinator has paused the batch.
  func batchStopped(_ id: UUIDv7) { segments[id]?.queue.segmentStopped() }

  func batchRemoved(_ removal: inout BatchRemoval) {
    let id = removal.id
    if let (queue, segment) = locate(id) {
      let name = DeadLetterLogName(queue: queue.membership.queue, segment: id)
      reportDropped(copier.uncopied(in: segment), of: name, "their segment was deleted, and could not be copied")
    }
    guard let (queue, number) = segments.removeValue(forKey: id) else { return }
    copier.segmentRemoved(id)
    queue.remove(number)
    if queue.chain.segments.isEmpty {
      queuesByID[queue.membership.queue] = nil
      removals[queue.membership.queue] = nil
    }
  }

  /// Copies what must outlive a batch that a client is about to delete. Does nothing unless it is a segment.
  ///
  /// - Parameter then: receives an error if the segment's idempotency keys would be lost.
  func prepareDeletion(of batch: UUIDv7, _ then: @escaping (Problem?) -> Void) {
    updateDeadLetters(of: batch) { [self] in locate(batch)?.queue.keys.whenLogged(batch, then) ?? then(nil) }
  }

  /// Keeps the segments that a backup needs: those whose idempotency keys are in no log yet, which include the open
  /// ones. Their successors and later logs are not part of the backup.
  ///
  /// - Returns: a function that lets their queues release them again.
  func pinUnloggedSegments() -> () -> Void {
    let pins = queuesByName.values.map { (queue: $0, segments: $0.keys.pinUnlogged()) }
    return {
      for (queue, segments) in pins {
        queue.keys.unpin(segments)
        queue.releaseSegments()
      }
    }
  }

  func batchErased(_ id: UUIDv7) { deadLetters.batchErased(id) }

  // MARK: Dead letters

  /// The newest segment that has dead letters, even if the segment itself was deleted. At startup, it marks the data
  /// whose failed tasks another coordinator may already have retried.
  var lastSegmentWithDeadLetters: UUIDv7? {
    queuesByID.values.compactMap { $0.deadLetters.segments(in: $0.chain).last?.id }.max()
  }

  /// The number of pending dead letters of a segment, even if the segment itself was deleted.
  func deadLetterCount(of segment: UUIDv7) -> Int {
    (deadLetters[segment]?.index.pending ?? 0) + copier.uncopied(in: segment)
  }

  /// Returns the queue of a segment, even if only the segment's dead letter log remains. Retention may delete a segment
  /// while a batch that retries its tasks is being created.
  func queue(withDeadLettersOf batch: UUIDv7) -> QueueRecord? {
    locate(batch)?.queue ?? deadLetters[batch].flatMap { queuesByID[$0.name.queue] }
  }

  /// Resumes tracking which batches retry dead letters. Call this once all batches are restored, and before retention
  /// can delete such a batch.
  func restoreDeadLetters() {
    for queue in queuesByID.values {
      for segment in queue.deadLetters.segments(in: queue.chain) {
        copier.trackRetries(of: segment.id, owner: queue.owner)
      }
    }
    deadLetters.start(queues: Set(queuesByID.keys))
  }

  /// Copies a segment's failed tasks to its dead letter log, and resolves the dead letters that other batches have
  /// retried. Does nothing for a batch that is not a segment.
  ///
  /// - Parameter then: called afterwards, even if the update fails or times out.
  func updateDeadLetters(of batch: UUIDv7, _ then: @escaping () -> Void = {}) {
    guard let queue = queue(withDeadLettersOf: batch) else { return then() }
    copier.trackRetries(of: batch, owner: queue.owner)
    copier.update(batch, through: locate(batch)?.segment.resultCount ?? 0) { _ in then() }
  }

  /// Counts and logs dead letters that were discarded while they were still pending.
  private func reportDropped(_ count: Int, of name: DeadLetterLogName, _ cause: String) {
    guard count > 0, let queue = queuesByID[name.queue] else { return }
    queue.deadLetters.recordDropped(count)
    log.warning(
      "dead_letters_dropped", ["queue": queue.name, "batch": name.segment.text, "tasks": "\(count)", "cause": cause])
  }

  // MARK: Upkeep

  /// Call this once all batches are restored. Finishes the queue removals and rotations that a crash interrupted.
  func start() {
    // A cancelled newest segment means that the queue was dropped. If some batches are unreadable, one of them may be a
    // newer segment, so no queue is dropped.
    let isComplete = journal.unreadablePaths.isEmpty
    for (_, queue) in queuesByID.sorted(by: { $0.key < $1.key }) {
      if queue.wasCancelled, isComplete {
        drop(queue)
      } else if let displaced = queuesByName.updateValue(queue, forKey: queue.name) {
        dissolve(displaced)
      }
    }
    keyLogs.removeOrphans(queues: Set(queuesByID.keys))
    for queue in queuesByName.values { queue.start() }
    loadKeys(of: Array(queuesByName.values)[...])
  }

  /// Loads one queue's keys at a time, because the keys of idle queues count toward the budget and expire too. A queue
  /// that gets an addition does not wait for its turn.
  private func loadKeys(of queues: ArraySlice<QueueRecord>) {
    let remaining = queues.drop(while: \.keys.loader.isLoaded)
    remaining.first?.keys.loader.whenLoaded { [weak self] _ in self?.loadKeys(of: remaining.dropFirst()) }
  }

  /// Turns a queue's segments into ordinary batches. Used when a newer queue has the same name, but nothing proves that
  /// this one was dropped.
  private func dissolve(_ queue: QueueRecord) {
    log.warning("queue_replaced", ["queue": queue.name, "effect": "its segments are ordinary batches"])
    queue.markDropped()
    for segment in queue.chain.segments {
      segments[segment.id] = nil
      queue.detachSegment(segment.number)
    }
    queuesByID[queue.membership.queue] = nil
    if journal.unreadablePaths.isEmpty { queueRemoved(queue.membership.queue) }
  }

  func storageLimitChanged() { for queue in queuesByName.values { queue.storageLimitChanged() } }

  /// Shuts down. Waiting consumers get an empty page of results, because a proxy would report a closed connection as an
  /// error.
  func close() {
    for queue in queuesByName.values {
      queue.endWaits()
      queue.keys.stop(because: QueueProblem.draining)
    }
    copier.close()
    deadLetters.close()
  }

  /// Runs periodic maintenance on all queues, and releases the segments that they no longer need (deletes them, or
  /// leaves them to retention).
  ///
  /// - Returns: whether there may be more segments to release.
  func sweep() -> Bool {
    copier.sweep()
    deadLetters.sweep()
    var hasMore = false
    for queue in queuesByName.values {
      hasMore = queue.releaseSegments() || hasMore
      queue.maintain()
    }
    return hasMore
  }
}
