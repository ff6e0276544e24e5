import Batch
import Clockwork
import Loop
import Net

/// The dead letters (copies of failed tasks) of one queue. This class ensures that each is retried only once. A queue
/// is a chain of batches (segments), and each segment has its own dead letter log.
///
/// A retry takes two durable steps. It adds the tasks to the queue again, and then settles their items (marks the log's
/// entries as retried). A crash between the steps must not let the tasks be retried twice. So the first step uses an
/// idempotency key that lists the items, and startup settles the items of every such key that it finds.
///
/// Startup reads only the keys of the newest segments. The queue therefore must not rotate (switch to a new segment)
/// until the items are settled.
///
/// Guarded by: the loop's thread.
final class DeadLetters {
  /// Owns the dead letter logs of all queues.
  let store: DeadLetterStore
  /// Copies the failed tasks of segments to their logs.
  let copier: DeadLetterCopier
  /// The number of dead letters lost since this coordinator started.
  private(set) var dropped = 0
  /// When dead letters were last lost.
  private(set) var droppedAt: Instant?
  /// Whether a retry or a discard is in progress.
  private(set) var isLocked = false
  /// Called when no retry is between its two steps any more, so that the queue can resume a blocked rotation.
  var onRetrySettled: () -> Void = {}
  private let queue: UUIDv7
  /// Reads the queue's idempotency keys from the journal after a restart.
  private let keys: KeyLoader
  private let loop: EventLoop
  /// The number of retry steps (adding tasks, or settling their items) that are not durable yet.
  private var unsettledRetries = 0
  /// Whether startup found pending (not yet settled) dead letters. The idempotency keys must then be loaded, because
  /// they may show that some of those were retried.
  private var needsKeys = false

  init(
    of queue: UUIDv7, _ keys: KeyLoader, _ store: DeadLetterStore, _ copier: DeadLetterCopier,
    on loop: EventLoop
  ) {
    self.queue = queue
    self.keys = keys
    self.store = store
    self.copier = copier
    self.loop = loop
    keys.onRetry = { [weak self] in self?.settle($0) }
  }

  /// Whether the queue may switch to a new segment. It may not while a retry is between its two steps, or while unread
  /// idempotency keys may still reveal such a retry from before the restart.
  var allowsRotation: Bool { unsettledRetries == 0 && (keys.isLoaded || !needsKeys) }

  func recordDropped(_ count: Int) {
    dropped += count
    droppedAt = loop.now
  }

  /// The number of pending dead letters, including failed tasks that are not copied to a log yet.
  func count(in chain: QueueChain) -> Int {
    store.retention.pending(in: queue) + chain.segments.reduce(0) { $0 + copier.uncopied(in: $1) }
  }

  /// The size of the logs that count toward the storage quota.
  var bytes: Int { store.retention.bytes(of: queue) }

  /// The segments that have pending dead letters, oldest first, including deleted segments. `through` is the sequence
  /// number of the last result to consider.
  func segments(in chain: QueueChain) -> [(id: UUIDv7, through: Int)] {
    var through: [UUIDv7: Int] = [:]
    for log in store.logs(of: queue) where log.index.pending > 0 {
      through[log.name.segment] = log.index.lastExaminedSeq
    }
    for segment in chain.segments where copier.uncopied(in: segment) > 0 { through[segment.id] = segment.resultCount }
    return through.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
  }

  // MARK: Startup

  /// Starts loading the idempotency keys if any dead letter is pending, to complete retries that a crash interrupted.
  /// Call this after `QueueKeys.start`.
  func start() {
    needsKeys = store.logs(of: queue).contains { $0.index.pending > 0 }
    whenReady { _ in }
  }

  /// Calls `body` once the logs reflect all retries made before the coordinator started.
  func whenReady(_ body: @escaping (Problem?) -> Void) {
    if needsKeys { keys.whenLoaded(body) } else { body(nil) }
  }

  // MARK: Retries within the queue

  /// Takes exclusive access for a retry or a discard of these segments' dead letters. The caller must call `unlock`
  /// afterwards. Throws if another retry or discard is in progress.
  func lock(_ segments: [UUIDv7], owner: String?) throws(Problem) {
    // A user can also retry dead letters by submitting a separate batch.
    guard !isLocked, !segments.contains(where: { copier.isBeingRetried($0, by: owner) }) else {
      throw QueueProblem.retryInProgress
    }
    isLocked = true
    store.suspendRetention(queue)
  }

  func unlock() {
    isLocked = false
    store.resumeRetention(queue)
  }

  /// Whether the segment's dead letters may have been retried without a record, because their log is corrupt or
  /// another coordinator may have had newer data.
  func areInDoubt(in segment: UUIDv7, _ doubt: DataDoubt) -> Bool {
    store[segment]?.isCorrupt == true || doubt.covers(segment: segment)
  }

  /// Adds the tasks of these items to an open segment of the queue.
  ///
  /// - Parameters:
  ///   - added: called with nil once the tasks are durable, or with an error if none was stored.
  ///   - settled: called after a successful addition, once the items are settled and the next retry may start.
  func retry(
    _ tasks: [(item: Int, task: TaskSpec)], of log: DeadLetterLog, in intake: BatchIntake,
    added: @escaping (Problem?) -> Void, settled: @escaping () -> Void
  ) {
    let key = DeadLetterKey(segment: log.name.segment, items: tasks.map(\.item))
    var offer = TaskOffer(tasks.map(\.task))
    offer.addition = key.addition
    unsettledRetries += 1
    log.pin()
    intake.add(offer) { [self] problem in
      added(problem)
      if problem == nil { settle(key, settled) }
      log.unpin()
      endRetry()
    }
  }

  /// The second step of a retry: durably marks the items that `key` lists as retried. Also called for each such key
  /// that is read from the journal after a restart.
  private func settle(_ key: DeadLetterKey, _ then: @escaping () -> Void = {}) {
    guard let log = store[key.segment] else { return then() }
    unsettledRetries += 1
    log.settle(key.items, as: .removed) { [self] in
      endRetry()
      then()
    }
  }

  /// Records that one step of a retry has ended.
  private func endRetry() {
    unsettledRetries -= 1
    if unsettledRetries == 0 { onRetrySettled() }
  }

  // MARK: Retries in a separate batch

  /// Finds the indexes of the segment's tasks that the queue has retried or discarded, so that a separate batch that
  /// retries the segment's failures can skip them. The caller must record that batch in the `RetryRegistry` in the same
  /// event loop iteration, which prevents the queue from retrying more of the tasks in the meantime.
  func findRemoved(in segment: UUIDv7, _ then: @escaping (Result<Set<Int>, Problem>) -> Void) {
    guard let log = store[segment] else {
      return then(isLocked ? .failure(QueueProblem.retryInProgress) : .success([]))
    }
    whenReady { [self] problem in
      if let problem { return then(.failure(problem)) }
      let count = log.index.removed
      var indexes: Set<Int> = []
      store.walk(log, .removed) { $0.index }.start { piece, next in
        indexes.formUnion(piece.lazy.map(\.value))
        next(nil)
      } done: { [self] problem in
        // The indexes are unreliable if a retry started, or the log changed, while it was being read.
        let isOutdated = isLocked || log.index.removed != count || log.isRemoved
        then((problem ?? (isOutdated ? QueueProblem.retryInProgress : nil)).map { .failure($0) } ?? .success(indexes))
      }
    }
  }
}
