import Batch
import Clockwork
import Loop
import Net

/// All queues. They are stored only as their segments, so it learns of them from the `BatchBook`, live and at a start.
///
/// Guarded by: the loop's thread.
final class QueueRegistry {
  let deadLetters: DeadLetterStore
  private let dispatcher: Dispatcher
  private let registry: BatchBook
  private let controller: BatchController
  private let keeper: ResultKeeper
  private let loop: EventLoop
  private let log: Log
  private let copier: DeadLetterCopier
  private let factory: SegmentFactory
  /// Including those that are being removed.
  private var queues: [UUIDv7: QueueRecord] = [:]
  private var named: [String: QueueRecord] = [:]
  private var segments: [UUIDv7: (queue: QueueRecord, number: Int)] = [:]
  /// By name, the requests that wait for a queue's first segment.
  private var creations: [String: WaitList] = [:]
  private var removals: [UUIDv7: QueueRemoval] = [:]

  init(
    factory: SegmentFactory, dispatcher: Dispatcher, registry: BatchBook, controller: BatchController,
    keeper: ResultKeeper, fencing: Fencing, loop: EventLoop, log: Log
  ) {
    self.factory = factory
    self.dispatcher = dispatcher
    self.registry = registry
    self.controller = controller
    self.keeper = keeper
    self.loop = loop
    self.log = log
    deadLetters = DeadLetterStore(registry, on: loop)
    copier = DeadLetterCopier(
      deadLetters, dispatcher: dispatcher, registry: registry, fencing: fencing, loop: loop, log: log)
    registry.queues = self
    deadLetters.onDropped = { [weak self] in self?.reportDropped($1, of: $0, $2) }
  }

  subscript(name: String) -> QueueRecord? { named[name] }
  /// In no order.
  var all: some Collection<QueueRecord> { named.values }
  var segmentCount: Int { segments.count }
  var sortedByName: [QueueRecord] { named.values.sorted { $0.name < $1.name } }

  /// The size of the finished segments that retention may not delete.
  var pinnedBytes: Int { named.values.reduce(0) { $0 + $1.chain.finished.pinnedBytes } }

  func isSegment(_ batch: UUIDv7) -> Bool { segments[batch] != nil }

  /// Nil unless the batch is a segment of a queue that exists.
  func locate(_ batch: UUIDv7) -> (queue: QueueRecord, segment: QueueChain.Segment)? {
    guard let (queue, number) = segments[batch], !queue.isDropped else { return nil }
    return queue.chain[number].map { (queue, $0) }
  }

  // MARK: Creating and dropping

  /// Does nothing but wait if another request is creating it.
  ///
  /// - Precondition: no queue has the name.
  func create(
    _ name: String, holds: Bool, options: String, _ terms: SegmentFactory.Terms,
    _ completion: @escaping (_ isCreator: Bool, Problem?) -> Void
  ) {
    if let creation = creations[name] { return creation.wait { completion(false, $0) } }
    guard named.count + creations.count < CoordinatorLimits.queues else {
      return completion(false, QueueProblem.tooManyQueues)
    }
    let creation = WaitList(on: loop)
    creations[name] = creation
    creation.wait { completion(true, $0) }
    factory.create(terms, membership: { QueueMembership(queue: $0, name: name, holds: holds, options: options) }) {
      [self] created in
      creations[name] = nil
      switch created {
      case .failure(let problem): creation.resumeAll(problem)
      case .success(let segment):
        named[name] = queues[segment.id]
        named[name]?.start()
        creation.resumeAll(nil)
      }
    }
  }

  /// The name is free at once.
  ///
  /// - Precondition: no rotation of the queue is in progress.
  func drop(_ queue: QueueRecord, _ report: @escaping (QueueRemoval.Progress) -> Void = { _ in }) {
    if named[queue.name] === queue { named[queue.name] = nil }
    queue.markDropped()
    let removal = QueueRemoval(queue, registry, controller, on: loop) {
      [deadLetters, id = queue.membership.queue] progress in
      if progress == .complete { deadLetters.queueRemoved(id) }
      report(progress)
    }
    removals[queue.membership.queue] = removal
    removal.start()
  }

  // MARK: Segments

  func segmentAdded(_ id: UUIDv7, _ record: SegmentRecord) {
    let (membership, number) = (record.membership, record.membership.number)
    let queue =
      queues[membership.queue]
      ?? QueueRecord(
        membership, owner: record.owner, factory, deadLetters, copier, dispatcher: dispatcher, registry: registry,
        controller: controller, keeper: keeper, loop: loop)
    queues[membership.queue] = queue
    // A number is used again while its batch is unreadable. That one is an ordinary batch once it is repaired.
    if let twin = queue.chain[number] {
      segments[twin.id] = nil
      queue.expel(number)
    }
    segments[id] = (queue, number)
    queue.insert(id, record)
  }

  func batchEnded(_ batch: BatchRecord) {
    guard let (queue, number) = segments[batch.id], let summary = SegmentSummary(batch) else { return }
    queue.finish(number, summary)
    if let removal = removals[queue.membership.queue] { removal.proceed() } else { queue.releaseSegments() }
  }

  /// The coordinator has paused the batch.
  func batchStopped(_ id: UUIDv7) { segments[id]?.queue.segmentStopped() }

  func batchRemoved(_ id: UUIDv7) {
    if let (queue, segment) = locate(id) {
      let name = DeadLetterLogName(queue: queue.membership.queue, segment: id)
      reportDropped(copier.uncopied(in: segment), of: name, "their segment was deleted, and could not be copied")
    }
    guard let (queue, number) = segments.removeValue(forKey: id) else { return }
    copier.segmentRemoved(id)
    queue.remove(number)
    if queue.chain.segments.isEmpty { (queues[queue.membership.queue], removals[queue.membership.queue]) = (nil, nil) }
  }

  // MARK: Dead letters

  /// The newest segment that has some, whether it is kept or not.
  var lastSegmentWithDeadLetters: UUIDv7? {
    queues.values.compactMap { $0.deadLetters.segments(in: $0.chain).last?.id }.max()
  }

  /// A segment's dead letters may outlive it, and still count.
  func deadLetterCount(of segment: UUIDv7) -> Int {
    (deadLetters[segment]?.index.pending ?? 0) + copier.uncopied(in: segment)
  }

  /// Also for a segment that its log has outlived: a batch that retries it may displace it while it is being created.
  func queue(withDeadLettersOf batch: UUIDv7) -> QueueRecord? {
    locate(batch)?.queue ?? deadLetters[batch].flatMap { queues[$0.name.queue] }
  }

  /// Call it once all batches are restored, before retention deletes any that has retried tasks.
  func restoreDeadLetters() {
    for queue in queues.values {
      for segment in queue.deadLetters.segments(in: queue.chain) {
        copier.trackRetries(of: segment.id, owner: queue.owner)
      }
    }
    deadLetters.start(queues: Set(queues.keys))
  }

  /// Copies the failures of a segment, and settles those that batches have retried. Any other batch needs nothing.
  ///
  /// - Parameter then: also called if that fails or takes too long.
  func updateDeadLetters(of batch: UUIDv7, _ then: @escaping () -> Void = {}) {
    guard let queue = queue(withDeadLettersOf: batch) else { return then() }
    copier.trackRetries(of: batch, owner: queue.owner)
    copier.update(batch, through: locate(batch)?.segment.results ?? 0) { _ in then() }
  }

  private func reportDropped(_ count: Int, of name: DeadLetterLogName, _ cause: String) {
    guard count > 0, let queue = queues[name.queue] else { return }
    queue.deadLetters.recordDropped(count)
    log.warning(
      "dead_letters_dropped", ["queue": queue.name, "batch": name.segment.text, "tasks": "\(count)", "cause": cause])
  }

  // MARK: Upkeep

  /// Call it once all batches are restored. Finishes the drops and rotations that a crash has interrupted.
  func start() {
    // Otherwise a cancelled segment may only seem to be the newest.
    let isComplete = registry.unreadablePaths.isEmpty
    for (_, queue) in queues.sorted(by: { $0.key < $1.key }) {
      if queue.wasCancelled, isComplete {
        drop(queue)
      } else if let displaced = named.updateValue(queue, forKey: queue.name) {
        dissolve(displaced)
      }
    }
    for queue in named.values {
      queue.keys.restore(from: queue.chain)
      queue.start()
    }
  }

  /// A later queue has its name, but nothing proves that it was dropped. Its segments become ordinary batches.
  private func dissolve(_ queue: QueueRecord) {
    log.warning("queue_replaced", ["queue": queue.name, "effect": "its segments are ordinary batches"])
    queue.markDropped()
    for segment in queue.chain.segments {
      segments[segment.id] = nil
      queue.expel(segment.number)
    }
    queues[queue.membership.queue] = nil
    if registry.unreadablePaths.isEmpty { deadLetters.queueRemoved(queue.membership.queue) }
  }

  /// Waiting consumers get an empty page, because a proxy would report a closed connection as an error.
  func close() {
    for queue in named.values { queue.endWaits() }
    copier.close()
    deadLetters.close()
  }

  /// - Returns: whether there may be more segments to release.
  func sweep() -> Bool {
    copier.sweep()
    deadLetters.sweep()
    var hasMore = false
    for queue in named.values {
      hasMore = queue.releaseSegments() || hasMore
      queue.maintain()
    }
    return hasMore
  }
}
