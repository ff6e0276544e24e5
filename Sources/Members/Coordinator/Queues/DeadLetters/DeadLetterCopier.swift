import Batch
import Clockwork
import Loop
import Net

/// Keeps dead letter logs up to date. A queue is a chain of batches (segments), and each segment's dead letter log
/// holds copies of its failed tasks. An update copies new failures to the log, and settles (marks as resolved) those
/// that another batch has retried. A queue releases a segment for deletion only after its update.
///
/// An update that a request waits for starts immediately. Background updates are queued, and a failed one is repeated
/// at the next periodic `sweep`.
///
/// Guarded by: the loop's thread.
final class DeadLetterCopier: @unchecked Sendable {
  /// The state of a segment whose last update failed.
  private struct FailedUpdate {
    /// Since when the failure has delayed the segment's release, in milliseconds of cumulative uptime (the total time
    /// that coordinators have run on this journal). Nil while the queue still needs the segment anyway.
    let delaysReleaseSince: Int64?
    /// Whether the segment may be released even though its failed tasks were not copied.
    let allowsRelease: Bool
    /// Whether the next background attempt must wait for `sweep`.
    var awaitsSweep = true
  }

  /// Set by the registry of queues, which owns this object.
  weak var queues: QueueRegistry?
  private let store: DeadLetterStore
  private let dispatcher: Dispatcher
  private let registry: BatchRegistry
  private let retries: RetryRegistry
  private let journal: Journal
  private let keep: Retention
  private let uptime: CumulativeUptime
  private let fencing: Fencing
  private let loop: EventLoop
  private let log: Log
  /// The updates in progress, each with the requests that wait for it, by segment ID.
  private var updates: [UUIDv7: WaitList] = [:]
  /// The segments whose last update failed, by segment ID.
  private var failedUpdates: [UUIDv7: FailedUpdate] = [:]
  /// The batches that have retried dead letters which are not settled yet, by segment ID and then by batch ID.
  private var batchRetries: [UUIDv7: [UUIDv7: RetryRecord]] = [:]
  /// The segments that wait for a background update, in order.
  private var backlog = FIFO<UUIDv7>()
  /// The segments in `backlog`, as a set.
  private var scheduled: Set<UUIDv7> = []
  private var isClosed = false

  init(
    _ store: DeadLetterStore, dispatcher: Dispatcher, registry: BatchRegistry, retries: RetryRegistry, journal: Journal,
    keep: Retention, uptime: CumulativeUptime, fencing: Fencing, loop: EventLoop, log: Log
  ) {
    self.store = store
    self.dispatcher = dispatcher
    self.registry = registry
    self.retries = retries
    self.journal = journal
    self.keep = keep
    self.uptime = uptime
    self.fencing = fencing
    self.loop = loop
    self.log = log
  }

  /// The number of the segment's failed tasks that are not in its log yet.
  func uncopied(in segment: QueueChain.Segment) -> Int {
    let counts = segment.end?.counts ?? registry[segment.id].map { dispatcher.progress(of: $0).counts }
    guard let failures = counts?.failures, failures > 0 else { return 0 }
    return store[segment.id]?.index.uncopied(of: failures, among: segment.resultCount) ?? failures
  }

  func uncopied(in id: UUIDv7) -> Int { queues?.locate(id).map { uncopied(in: $0.segment) } ?? 0 }

  /// Whether some of the segment's dead letters were retried by a batch, but are still marked as pending.
  func hasUnsettledRetries(_ segment: UUIDv7) -> Bool { batchRetries[segment] != nil }

  /// Whether a batch that retries tasks of the segment is still being submitted.
  func isBeingRetried(_ segment: UUIDv7, by owner: String?) -> Bool {
    retries.retries(of: segment, for: owner).contains { !registry.contains($0.id) }
  }

  /// Whether the queue may release the segment for deletion: its log is up to date, or `recordFailure` has given up on
  /// copying its failed tasks.
  func mayRelease(_ segment: QueueChain.Segment) -> Bool {
    isUpToDate(segment) || failedUpdates[segment.id]?.allowsRelease == true
  }

  private func isUpToDate(_ segment: QueueChain.Segment) -> Bool {
    uncopied(in: segment) == 0 && !hasUnsettledRetries(segment.id)
  }

  /// Looks up the batches that have retried the segment's tasks, and schedules an update to settle those dead letters.
  func trackRetries(of segment: UUIDv7, owner: String?) {
    guard store[segment]?.index.pending ?? 0 > 0 || uncopied(in: segment) > 0 else { return }
    for (id, record) in retries.retries(of: segment, for: owner) where registry.contains(id) {
      batchRetries[segment, default: [:]][id] = record
      schedule(segment)
    }
  }

  /// Called when a segment has left its queue. Its retries are still settled if its log remains.
  func segmentRemoved(_ id: UUIDv7) {
    failedUpdates[id] = nil
    if store[id] == nil { batchRetries[id] = nil }
  }

  // MARK: Requesting updates

  /// Calls `then` once the log contains the failures up to the result with sequence number `seq`, or the update has
  /// failed.
  func update(_ segment: UUIDv7, through seq: Int, _ then: @escaping (Problem?) -> Void) {
    // Nothing needs copying if the log has examined the results up to `seq`, or already has all of the failures.
    let isCopied = store[segment]?.index.lastExaminedSeq ?? 0 >= seq || uncopied(in: segment) == 0
    guard !isCopied || hasUnsettledRetries(segment) else { return then(nil) }
    // Check again afterwards, because an update in progress may have started before these results arrived.
    (updates[segment] ?? begin(segment)).wait { [self] problem in
      if let problem { then(problem) } else { update(segment, through: seq, then) }
    }
  }

  /// Schedules a background update if the segment needs one before it may be released.
  func prepareRelease(of segment: QueueChain.Segment) {
    if !mayRelease(segment) { schedule(segment.id) }
  }

  /// Lets failed updates be attempted again, and starts the pending ones. Called periodically.
  func sweep() {
    for segment in failedUpdates.keys { failedUpdates[segment]?.awaitsSweep = false }
    for segment in batchRetries.keys { schedule(segment) }
    beginScheduled()
  }

  func close() { isClosed = true }

  /// Queues a background update, unless one is running or queued, or a failed one must wait for `sweep`.
  private func schedule(_ segment: UUIDv7) {
    guard updates[segment] == nil, failedUpdates[segment]?.awaitsSweep != true, scheduled.insert(segment).inserted
    else {
      return
    }
    backlog.append(segment)
    beginScheduled()
  }

  /// Starts the updates in `backlog`, up to the limit on concurrent updates.
  private func beginScheduled() {
    // A fenced coordinator (one that another may have replaced) starts no background updates.
    while updates.count < CoordinatorLimits.segmentsCopiedAtOnce, !isClosed, !fencing.isFenced,
      let segment = backlog.popFirst()
    {
      scheduled.remove(segment)
      if updates[segment] == nil { begin(segment) }
    }
  }

  // MARK: Running an update

  /// Starts an update on a later event loop iteration, so that the caller can first join the wait list, and is never
  /// reentered.
  @discardableResult private func begin(_ segment: UUIDv7) -> WaitList {
    let waiters = WaitList(on: loop, within: CoordinatorLimits.deadLetterWait)
    updates[segment] = waiters
    loop.execute { [self] in
      // Capture the retrying batches before copying. A batch retries only tasks that have already failed, so after the
      // copy the log contains every dead letter that these batches have retried.
      let retries = batchRetries[segment] ?? [:]
      copy(segment) { [self] problem in
        guard problem == nil else { return finish(segment, problem) }
        settle(retries, of: segment) { [self] in finish(segment, $0) }
      }
    }
    return waiters
  }

  /// The first step of an update: copies the segment's new failures to its log, which is created if necessary.
  private func copy(_ id: UUIDv7, _ then: @escaping (Problem?) -> Void) {
    guard !isClosed else { return then(QueueProblem.draining) }
    guard uncopied(in: id) > 0 else { return then(nil) }
    registry.find(id) { [self] segment in
      guard let segment, let queue = segment.manifest.kind.membership?.queue else { return then(.unreadable) }
      let log = store.open(DeadLetterLogName(queue: queue, segment: id))
      log.pin()
      SegmentCopy(of: segment, to: log, registry, journal, uptime, on: loop) { problem in
        log.unpin()
        then(problem)
      }.run()
    }
  }

  /// The second step of an update: settles the dead letters that the batches in `retries` have retried, and on success
  /// removes those batches from `batchRetries`.
  private func settle(_ retries: [UUIDv7: RetryRecord], of segment: UUIDv7, _ then: @escaping (Problem?) -> Void) {
    let done = { [self] (problem: Problem?) in
      if problem == nil {
        let remaining = batchRetries[segment]?.filter { retries[$0.key] == nil } ?? [:]
        batchRetries[segment] = remaining.isEmpty ? nil : remaining
      }
      then(problem)
    }
    guard !retries.isEmpty, let log = store[segment] else { return done(nil) }
    let retriedTasks = RetriedFailures(copiedBy: Array(retries.values))
    // Select the pending dead letters that those batches have retried, and dismiss them.
    store.walk(log, .pending) { retriedTasks.contains($0) ? () : nil }
      .start(visit: { piece, next in log.settle(piece.map(\.item), as: .dismissed) { next(nil) } }, done: done)
  }

  /// Ends an update: records its outcome, resumes the waiting requests, and lets the queue release segments.
  private func finish(_ segment: UUIDv7, _ problem: Problem?) {
    let queue = queues?.locate(segment)?.queue
    // Remember a failure only while it matters: the segment is still in a queue, or has dead letters to settle.
    if let problem, queue != nil || hasUnsettledRetries(segment) {
      let isReleasable = queue?.chain.releasable(at: uptime.now).contains { $0.id == segment } == true
      recordFailure(of: segment, problem, isReleasable: isReleasable)
    } else {
      failedUpdates[segment] = nil
    }
    updates.removeValue(forKey: segment)?.resumeAll(problem)
    guard !isClosed else { return }
    if hasUnsettledRetries(segment) { schedule(segment) }
    queue?.releaseSegments()
    beginScheduled()
  }

  /// Records a failed update, and decides whether the segment may be released although its failed tasks were not
  /// copied, which loses them. That is allowed once the failure has delayed the release for one retention interval, so
  /// that an unreadable segment does not stay forever. Time in which the journal cannot be written does not count.
  ///
  /// - Parameter isReleasable: whether the queue no longer needs the segment.
  private func recordFailure(of segment: UUIDv7, _ problem: Problem, isReleasable: Bool) {
    if failedUpdates[segment] == nil {
      log.warning("dead_letters_not_copied", ["batch": segment.text, "cause": problem.title])
    }
    let now = uptime.now
    let since = failedUpdates[segment]?.delaysReleaseSince ?? now
    let counts = isReleasable && journal.engine.failure == nil && problem.code != JournalFailure.full.code
    failedUpdates[segment] = FailedUpdate(
      delaysReleaseSince: counts ? since : nil,
      allowsRelease: counts && now - since >= keep.interval.inNanoseconds / 1_000_000)
  }
}
