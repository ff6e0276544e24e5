import Batch
import Clockwork
import Loop
import Net

/// Brings the logs of segments up to date: copies their failures, and settles those that a batch has retried.
///
/// A request's update starts at once. The others take turns, and one that fails is repeated at the next sweep.
/// Guarded by: the loop's thread.
final class DeadLetterCopier: @unchecked Sendable {
  private struct Failure {
    /// In worked time. Nil while the queue keeps the segment anyway.
    let delaysReleaseSince: Int64?
    /// The segment may be released without its copy.
    let isFinal: Bool
    var awaitsSweep = true
  }

  private let store: DeadLetterStore
  private let dispatcher: Dispatcher
  private let registry: BatchBook
  private let fencing: Fencing
  private let loop: EventLoop
  private let log: Log
  /// All by segment.
  private var updates: [UUIDv7: WaitList] = [:]
  private var failures: [UUIDv7: Failure] = [:]
  /// The retrying batches, by their IDs, whose tasks are not settled yet.
  private var batchRetries: [UUIDv7: [UUIDv7: RetryRecord]] = [:]
  private var backlog = FIFO<UUIDv7>()
  private var scheduled: Set<UUIDv7> = []
  private var isClosed = false

  init(
    _ store: DeadLetterStore, dispatcher: Dispatcher, registry: BatchBook, fencing: Fencing, loop: EventLoop, log: Log
  ) {
    self.store = store
    self.dispatcher = dispatcher
    self.registry = registry
    self.fencing = fencing
    self.loop = loop
    self.log = log
  }

  /// How many of the segment's failures its log lacks.
  func uncopied(in segment: QueueChain.Segment) -> Int {
    let counts = segment.end?.counts ?? registry[segment.id].map { dispatcher.progress(of: $0).counts }
    guard let failures = counts?.failures, failures > 0 else { return 0 }
    return store[segment.id]?.index.uncopied(of: failures, among: segment.results) ?? failures
  }

  func uncopied(in id: UUIDv7) -> Int { registry.queues?.locate(id).map { uncopied(in: $0.segment) } ?? 0 }

  /// Whether some of its dead letters only seem to be pending.
  func hasUnsettledRetries(_ segment: UUIDv7) -> Bool { batchRetries[segment] != nil }

  func mayRelease(_ segment: QueueChain.Segment) -> Bool {
    isUpToDate(segment) || failures[segment.id]?.isFinal == true
  }

  private func isUpToDate(_ segment: QueueChain.Segment) -> Bool {
    uncopied(in: segment) == 0 && !hasUnsettledRetries(segment.id)
  }

  /// Schedules the settlement of the tasks that batches in the `RetryBook` have retried.
  func trackRetries(of segment: UUIDv7, owner: String?) {
    guard store[segment]?.index.pending ?? 0 > 0 || uncopied(in: segment) > 0 else { return }
    for (id, record) in registry.retries.retries(of: segment, for: owner) where registry.isThere(id) {
      batchRetries[segment, default: [:]][id] = record
      schedule(segment)
    }
  }

  func segmentRemoved(_ id: UUIDv7) {
    failures[id] = nil
    if store[id] == nil { batchRetries[id] = nil }
  }

  // MARK: Asking for updates

  /// Calls `then` once the log has the failures up to `seq`, or the update has failed.
  func update(_ segment: UUIDv7, through seq: Int, _ then: @escaping (Problem?) -> Void) {
    let isCopied = store[segment]?.index.through ?? 0 >= seq || uncopied(in: segment) == 0
    guard !isCopied || hasUnsettledRetries(segment) else { return then(nil) }
    // An update in progress may have begun before these results came.
    (updates[segment] ?? begin(segment)).wait { [self] problem in
      if let problem { then(problem) } else { update(segment, through: seq, then) }
    }
  }

  func prepareRelease(of segment: QueueChain.Segment) {
    if !mayRelease(segment) { schedule(segment.id) }
  }

  /// Allows the updates that have failed another attempt.
  func sweep() {
    for segment in failures.keys { failures[segment]?.awaitsSweep = false }
    for segment in batchRetries.keys { schedule(segment) }
    beginScheduled()
  }

  func close() { isClosed = true }

  private func schedule(_ segment: UUIDv7) {
    guard updates[segment] == nil, failures[segment]?.awaitsSweep != true, scheduled.insert(segment).inserted else {
      return
    }
    backlog.append(segment)
    beginScheduled()
  }

  private func beginScheduled() {
    while updates.count < CoordinatorLimits.segmentsCopiedAtOnce, !isClosed, !fencing.isFenced,
      let segment = backlog.popFirst()
    {
      scheduled.remove(segment)
      if updates[segment] == nil { begin(segment) }
    }
  }

  // MARK: One update

  /// Its first step is in a later turn, so that the caller can wait for it, and is never reentered.
  @discardableResult private func begin(_ segment: UUIDv7) -> WaitList {
    let waiters = WaitList(on: loop, within: CoordinatorLimits.deadLetterWait)
    updates[segment] = waiters
    loop.execute { [self] in
      // Their tasks have all failed by now, so this copy has them.
      let retries = batchRetries[segment] ?? [:]
      copy(segment) { [self] problem in
        guard problem == nil else { return finish(segment, problem) }
        settle(retries, of: segment) { [self] in finish(segment, $0) }
      }
    }
    return waiters
  }

  private func copy(_ id: UUIDv7, _ then: @escaping (Problem?) -> Void) {
    guard !isClosed else { return then(QueueProblem.draining) }
    guard uncopied(in: id) > 0 else { return then(nil) }
    registry.find(id) { [self] segment in
      guard let segment, let queue = segment.manifest.queue?.queue else { return then(.unreadable) }
      let log = store.open(DeadLetterLogName(queue: queue, segment: id))
      log.pin()
      SegmentCopy(of: segment, to: log, registry, on: loop) { problem in
        log.unpin()
        then(problem)
      }.run()
    }
  }

  private func settle(_ retries: [UUIDv7: RetryRecord], of segment: UUIDv7, _ then: @escaping (Problem?) -> Void) {
    let done = { [self] (problem: Problem?) in
      if problem == nil {
        let rest = batchRetries[segment]?.filter { retries[$0.key] == nil } ?? [:]
        batchRetries[segment] = rest.isEmpty ? nil : rest
      }
      then(problem)
    }
    guard !retries.isEmpty, let log = store[segment] else { return done(nil) }
    let taken = RanAgain(takenBy: Array(retries.values))
    store.walk(log, .pending) { taken.contains($0) ? () : nil }
      .start(visit: { piece, next in log.settle(piece.map(\.item), as: .dismissed) { next(nil) } }, done: done)
  }

  private func finish(_ segment: UUIDv7, _ problem: Problem?) {
    let queue = registry.queues?.locate(segment)?.queue
    if let problem, queue != nil || hasUnsettledRetries(segment) {
      let isReleasable = queue?.chain.releasable(at: registry.worked.now).contains { $0.id == segment } == true
      recordFailure(of: segment, problem, isReleasable: isReleasable, holds: queue?.chain.holds == true)
    } else {
      failures[segment] = nil
    }
    updates.removeValue(forKey: segment)?.resumeAll(problem)
    guard !isClosed else { return }
    if hasUnsettledRetries(segment) { schedule(segment) }
    queue?.releaseSegments()
    beginScheduled()
  }

  /// An unreadable segment must not stay for ever. On a full disk, producers wait for the space of an acknowledged one,
  /// so that goes at once. A failing journal deletes nothing.
  private func recordFailure(of segment: UUIDv7, _ problem: Problem, isReleasable: Bool, holds: Bool) {
    if failures[segment] == nil {
      log.warning("dead_letters_not_copied", ["batch": segment.text, "cause": problem.title])
    }
    let now = registry.worked.now
    let since = failures[segment]?.delaysReleaseSince ?? now
    let isOverdue = now - since >= registry.keep.interval.inNanoseconds / 1_000_000
    let freesSpace = isReleasable && holds && problem.code == JournalTrouble.full.code
    failures[segment] = Failure(
      delaysReleaseSince: isReleasable ? since : nil,
      isFinal: freesSpace || isOverdue && [nil, .full].contains(registry.journal.engine.trouble))
  }
}
