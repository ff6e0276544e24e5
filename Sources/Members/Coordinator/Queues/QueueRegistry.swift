import Batch
import Clockwork
import Loop
import Net

/// All queues. They are stored only as their segments, so it learns of them from the `BatchBook`, live and at a start.
///
/// Guarded by: the loop's thread.
final class QueueRegistry {
  let dispatcher: Dispatcher
  private let factory: SegmentFactory
  /// Including those that are being removed.
  private var queues: [UUIDv7: QueueRecord] = [:]
  private var named: [String: QueueRecord] = [:]
  private var segments: [UUIDv7: (queue: QueueRecord, number: Int)] = [:]
  /// By name, the requests that wait for a queue's first segment.
  private var creations: [String: WaitList] = [:]
  private var removals: [UUIDv7: QueueRemoval] = [:]

  init(dispatcher: Dispatcher, creator: BatchCreator) {
    (self.dispatcher, factory) = (dispatcher, SegmentFactory(dispatcher: dispatcher, creator: creator))
    dispatcher.book.queues = self
  }

  subscript(name: String) -> QueueRecord? { named[name] }
  var sortedByName: [QueueRecord] { named.values.sorted { $0.name < $1.name } }

  /// The size of the finished segments that retention may not delete.
  var pinnedBytes: Int { named.values.reduce(0) { $0 + $1.chain.finished.pinnedBytes } }

  /// The queue whose newest segment this batch is.
  func queue(endingWith batch: UUIDv7) -> QueueRecord? {
    segments[batch].flatMap { !$0.queue.isDropped && $0.queue.chain.segments.last?.id == batch ? $0.queue : nil }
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
    let creation = WaitList(on: dispatcher.loop)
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
    let removal = QueueRemoval(queue, dispatcher, report)
    removals[queue.membership.queue] = removal
    removal.start()
  }

  // MARK: Segments

  func segmentAdded(_ id: UUIDv7, _ record: SegmentRecord) {
    let (membership, number) = (record.membership, record.membership.number)
    let queue = queues[membership.queue] ?? QueueRecord(membership, owner: record.owner, factory)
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
    guard let (queue, number) = segments.removeValue(forKey: id) else { return }
    queue.remove(number)
    if queue.chain.segments.isEmpty { (queues[queue.membership.queue], removals[queue.membership.queue]) = (nil, nil) }
  }

  // MARK: Upkeep

  /// Call it once all batches are restored. Finishes the drops and rotations that a crash has interrupted.
  func start() {
    // Otherwise a cancelled segment may only seem to be the newest.
    let isComplete = dispatcher.book.unreadablePaths.isEmpty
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
    dispatcher.log.warning("queue_replaced", ["queue": queue.name, "effect": "its segments are ordinary batches"])
    queue.markDropped()
    for segment in queue.chain.segments {
      segments[segment.id] = nil
      queue.expel(segment.number)
    }
    queues[queue.membership.queue] = nil
  }

  /// Waiting consumers get an empty page, because a proxy would report a closed connection as an error.
  func close() {
    for queue in named.values { queue.endWaits() }
  }

  /// - Returns: whether there may be more segments to release.
  func sweep() -> Bool {
    var hasMore = false
    for queue in named.values {
      hasMore = queue.releaseSegments() || hasMore
      queue.maintain()
    }
    return hasMore
  }
}
