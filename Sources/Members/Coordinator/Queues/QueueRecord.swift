import Batch
import Clockwork
import Loop
import Net

/// A client that waits for a queue's results.
protocol QueueConsumer: AnyObject {
  /// Called when the queue may have new results, or was dropped.
  func queueChanged()
  /// Stops waiting and responds immediately.
  func endWait()
}

/// One queue on the coordinator. A queue accepts tasks indefinitely, but storage is freed one whole batch at a time. So
/// a queue is a chain of batches, called segments, and old segments are deleted.
///
/// New tasks go to an open segment. There is one for ordinary tasks and one for tasks with a long delay. When an open
/// segment is too large or too old, a rotation replaces it in three steps: create a new segment, copy the queue's
/// configuration to it (the handover), and close the old segment.
///
/// Failed tasks are copied to separate logs as dead letters. A queue retains results until each of its cursors has
/// acknowledged them. Dropping a queue deletes it.
///
/// This class drives the `QueueChain` state machine: it reports the segments' progress to the chain, and rotates and
/// deletes segments as the chain decides.
///
/// Guarded by: the loop's thread.
final class QueueRecord: BatchFollower {
  /// The queue's identity and options, taken from the first segment that was found.
  let membership: QueueMembership
  let owner: String?
  let keys: QueueKeys
  let deadLetters: DeadLetters
  private(set) var chain: QueueChain
  /// Tracks the requests to add tasks that this queue has refused or accepted.
  var backpressure = QueueBackpressure()
  private(set) var isDropped = false
  /// Whether consumers may wait for results. False once the coordinator is about to close its connections.
  private(set) var allowsWaits = true
  /// Creates segments, and copies the configuration between them.
  private let factory: SegmentFactory
  private let dispatcher: Dispatcher
  private let registry: BatchRegistry
  private let retention: BatchRetention
  private let journal: Journal
  private let uptime: CumulativeUptime
  private let controller: BatchController
  private let keeper: ResultKeeper
  private let loop: EventLoop
  /// Makes finished segments that retention may not delete count toward the storage used by running batches.
  private let account = StorageAccount()
  /// False until `start` is called, while more segments may still be restored.
  private var isStarted = false
  private var isRotating = false
  /// Whether the newest segment is known to have the queue's current configuration. No segment accepts tasks until it
  /// does.
  private var isHandedOver = false
  /// The newest segment of each kind, until it finishes. Every addition needs them several times.
  private var heads = PerKind<BatchRecord?> { _ in nil }
  /// The requests that wait for a rotation to finish.
  private let rotationWaiters: WaitList
  private let cursorWriter: CursorWriter
  /// False until the stored cursors are known. No segment is released meanwhile.
  private var hasCursors = false
  private var consumers: [ObjectIdentifier: any QueueConsumer] = [:]

  init(
    _ membership: QueueMembership, owner: String?, _ factory: SegmentFactory, _ keys: QueueKeys,
    _ store: DeadLetterStore,
    _ copier: DeadLetterCopier, dispatcher: Dispatcher, registry: BatchRegistry, retention: BatchRetention,
    journal: Journal, uptime: CumulativeUptime, controller: BatchController, keeper: ResultKeeper, loop: EventLoop
  ) {
    self.membership = membership
    self.owner = owner
    self.factory = factory
    self.dispatcher = dispatcher
    self.registry = registry
    self.retention = retention
    self.journal = journal
    self.uptime = uptime
    self.controller = controller
    self.keeper = keeper
    self.loop = loop
    self.keys = keys
    rotationWaiters = WaitList(on: loop)
    deadLetters = DeadLetters(of: membership.queue, keys.loader, store, copier, on: loop)
    cursorWriter = CursorWriter(controller, journal, on: loop)
    let limits = QueueChain.Limits(
      storageBytes: retention.limit.bytes, maxUnreadAge: retention.policy.ageInMilliseconds)
    chain = QueueChain(
      id: membership.queue, holdsResults: membership.holdsResults, limits: limits,
      generation: .random(in: 0...UInt32.max))
    journal.ledger.add(account)
    deadLetters.onRetrySettled = { [weak self] in self?.resumeAdditions() }
    keys.onLogged = { [weak self] in self?.releaseSegments() }
  }

  var name: String { membership.name }
  /// The segment with the highest number. Nil if it has ended and was evicted from memory.
  var newest: BatchRecord? { chain.segments.last.flatMap { registry[$0.id] } }
  /// The segment that has the queue's defaults, limits and priority. Nil if none is in memory.
  var current: BatchRecord? { openSegment(.ordinary) ?? openSegment(.delayed) ?? newest }
  /// Whether the queue was dropped, according to its segments. The journal has no separate record of a drop, so the
  /// evidence is that the newest segment is cancelled and no other one is open.
  var wasCancelled: Bool {
    let isCancelled = chain.segments.last?.end?.isCancelled ?? (newest?.intake?.state == .cancelled)
    return isCancelled && openSegments.isEmpty
  }
  /// The unfinished segments, oldest first.
  var unfinished: [BatchRecord] { chain.unfinished.compactMap { chain[$0].flatMap { registry[$0.id] } } }
  private var openSegments: [BatchRecord] { unfinished.filter(\.isOpen) }
  private var openOrdinarySegments: [BatchRecord] {
    openSegments.filter { $0.manifest.kind.membership?.kind == .ordinary }
  }
  /// The queue's settings, preferably from the oldest open ordinary segment. A newer segment may lack a change until
  /// the handover, and a crash may leave a change in only one kind of segment.
  var settings: QueueSettings { (openOrdinarySegments.first ?? current)?.change.queue ?? QueueSettings() }
  /// The default task fields, as JSON.
  var defaults: [UInt8]? { settings.defaults(over: current?.manifest.defaults) }
  /// The bytes that the unfinished segments occupy in the journal.
  var unfinishedBytes: Int {
    chain.unfinished.reduce(0) { $0 + (chain[$1].flatMap { registry[$0.id] }?.journal.account.footprint.stored ?? 0) }
  }
  var deadLetterCount: Int { deadLetters.count(in: chain) }
  var storageLimit: StorageLimit { retention.limit }
  /// Whether the queue has the option `hold`, and has exceeded its size limit for unacknowledged results.
  var exceedsShare: Bool { chain.holdsResults && chain.exceedsUnacknowledgedLimit(unfinishedBytes: unfinishedBytes) }

  /// Whether new tasks need a new segment, but none can be created because too many are unfinished.
  var lacksSegment: Bool {
    guard !chain.mayGrow else { return false }
    return SegmentKind.allCases.contains { rotationState.step(for: $0) == .refuse }
  }
  /// The bytes of this queue that retention may not delete.
  var heldBytes: Int { unfinishedBytes + chain.finished.pinnedBytes + deadLetters.bytes }
  /// The size of the segments that are kept for consumers. Nil if the queue keeps none.
  var unacknowledgedBytes: Int? {
    chain.holdsResults || !chain.cursors.isEmpty ? chain.finished.unacknowledgedBytes + unfinishedBytes : nil
  }
  /// How long the queue's oldest task has waited for its first attempt.
  var longestWait: Duration { unfinished.map(dispatcher.longestWait).max() ?? .zero }

  // MARK: Segments

  /// The batch that stores the segment. Nil if the segment has ended and is not in memory.
  func batch(of segment: QueueChain.Segment) -> BatchRecord? { registry[segment.id] }

  /// Whether clients are forbidden to close or delete the segment's batch directly. Such a segment is ended only by a
  /// rotation or by dropping the queue.
  ///
  /// An open delayed segment is not protected once a later segment exists, because published client versions cancel
  /// delayed tasks by cancelling that batch. The next delayed tasks then get a new segment.
  func isInUse(_ id: UUIDv7) -> Bool {
    chain.segments.last?.id == id || openSegment(.ordinary)?.id == id
  }

  private func isNewestOfItsKind(_ id: UUIDv7) -> Bool { SegmentKind.allCases.contains { chain.newest($0)?.id == id } }

  private func openSegment(_ kind: SegmentKind) -> BatchRecord? {
    heads[kind].flatMap { $0.isOpen ? $0 : nil }
  }

  /// Call this after the chain has gained, finished or lost a segment.
  private func updateHeads() {
    heads = PerKind { kind in chain.newest(kind).flatMap { $0.end == nil ? registry[$0.id] : nil } }
  }

  /// Adds a new or restored segment. Retention keeps it until the chain releases it.
  func insert(_ id: UUIDv7, _ record: SegmentRecord) {
    let number = record.membership.number
    chain.insert(id, number: number, kind: record.membership.kind)
    if !record.isKeyless { keys.segmentAdded(id) }
    updateHeads()
    isHandedOver = false
    if let summary = record.summary { return finish(number, summary) }
    guard let segment = registry[id] else { return }
    segment.follow(self)
    batchDidChange(segment)
  }

  /// Called when a segment's batch changes. Passes its new result count to the chain, and notifies the consumers.
  func batchDidChange(_ segment: BatchRecord) {
    guard let number = segment.manifest.kind.membership?.number, chain[number]?.resultCount != segment.resultCount
    else { return }
    chain.publish(number, results: segment.resultCount)
    notifyConsumers()
    // Only closed segments can be freed. Without a rotation, a consumer could read every result and still free no space
    // for new tasks.
    if isStarted, exceedsShare { rotateIfDue() }
  }

  /// Call this when the coordinator has paused a segment. Pauses the other segments too, because they use the same
  /// secrets and targets.
  func segmentStopped() {
    for segment in unfinished where !segment.isPaused { controller.change(segment, isPaused: true, BatchChange()) {} }
  }

  /// Records that the segment with this number has ended, with its final counts and size.
  func finish(_ number: Int, _ summary: SegmentSummary) {
    guard let id = chain[number]?.id else { return }
    unfollow(id)
    chain.publish(number, results: summary.results)
    let end = QueueChain.End(
      counts: summary.counts, isCancelled: summary.isCancelled, bytes: registry.storedBytes(of: id),
      at: registry.endTime(of: id) ?? uptime.now)
    chain.finish(number, end)
    updateHeads()
    updateAccount()
    notifyConsumers()
  }

  func remove(_ number: Int) {
    chain.remove(number)
    updateHeads()
    updateAccount()
  }

  /// Removes a segment from the queue, and lets it continue as an ordinary batch.
  func detachSegment(_ number: Int) {
    guard let id = chain[number]?.id else { return }
    unfollow(id)
    retention.unpin(id, isReleased: false)
    remove(number)
  }

  /// Stops the `batchDidChange` calls for a segment.
  private func unfollow(_ id: UUIDv7) {
    guard let segment = registry[id] else { return }
    segment.unfollow(self)
    keeper.unfollowed(segment)
  }

  func storageLimitChanged() { chain.limits.storageBytes = retention.limit.bytes }

  private func updateAccount() { account.footprint = Footprint(stored: chain.finished.pinnedBytes) }

  // MARK: Rotation

  /// A snapshot of the open segments, which decides where new tasks go and whether a rotation is due.
  private var rotationState: QueueRotation {
    let snapshots = PerKind { kind in
      openSegment(kind).map { segment in
        QueueRotation.Head(
          tasks: journal.writer.query { $0.offered(to: segment.id) }, results: segment.resultCount,
          bytes: segment.journal.account.footprint.stored,
          age: (loop.now - segment.createdInstant).inNanoseconds / 1_000_000, isPaused: segment.isPaused)
      }
    }
    return chain.rotation(of: snapshots)
  }

  /// Calls `body` with the segment that accepts the next tasks of this kind, after a rotation if one is due.
  func withOpenSegment(_ kind: SegmentKind, _ body: @escaping (Result<BatchRecord, Problem>) -> Void) {
    guard !isDropped else { return body(.failure(QueueProblem.missing(name))) }
    // `step` is nil if a rotation must finish first.
    let step = isRotating || !isHandedOver ? nil : rotationState.step(for: kind)
    if step == .refuse { return body(.failure(QueueProblem.tooManySegments(self))) }
    if case .add(let kind) = step, let segment = openSegment(kind) { return body(.success(segment)) }
    // Wait for the rotation, and then try again.
    rotationWaiters.wait { [self] failure in failure.map { body(.failure($0)) } ?? withOpenSegment(kind, body) }
    if case .create(let kind) = step { rotate(kind) } else { resumeRotation() }
  }

  /// Starts a rotation if an open segment is due to be replaced.
  func rotateIfDue() {
    // `isPinned` is unrelated to protection from deletion. It means that the unfinished segments alone exceed the size
    // limit for unacknowledged results.
    let isPinned = chain.holdsResults && chain.unfinishedExceedLimit(unfinishedBytes: unfinishedBytes)
    if let kind = rotationState.kindDueForRotation(isPinned: isPinned) { rotate(kind) }
  }

  /// Starts a rotation. Additions of tasks that are in progress finish in the old segment, because its log is closed
  /// after them. Later additions wait for the rotation.
  private func rotate(_ kind: SegmentKind) {
    guard !isRotating, !isDropped, deadLetters.allowsRotation, let last = chain.segments.last else { return }
    guard isHandedOver else { return resumeRotation() }
    isRotating = true
    var next = membership
    next.number = last.number + 1
    next.kind = kind
    // The new segment takes its configuration from `source`.
    let source = openSegment(kind) ?? openSegments.last
    next.source = source?.manifest.kind.membership?.number
    registry.find(source?.id ?? last.id) { [self, next] segment in
      guard let segment else { return finishRotation(.unreadable) }
      factory.createSuccessor(of: segment, next) { [self] created in
        // On success, `QueueRegistry` has already inserted the new segment into this queue.
        if case .failure(let problem) = created { finishRotation(problem) } else { handOver() }
      }
    }
  }

  /// Resumes the requests that wait to add tasks. Called when a retry of dead letters has finished, because no rotation
  /// may start during such a retry.
  private func resumeAdditions() {
    if !isRotating { rotationWaiters.resumeAll(nil) }
  }

  /// Completes any retry of dead letters or rotation that a restart interrupted. Call this once all segments are
  /// inserted.
  func start() {
    isStarted = true
    keys.start(chain)
    deadLetters.start()
    resumeRotation()
  }

  /// Periodic maintenance. Rotates if due, so that retention can free the segments of a queue that receives no more
  /// tasks.
  func maintain() {
    keys.update()
    rotateIfDue()
    resumeRotation()
  }

  /// Completes the last rotation, which a crash or a failed write may have interrupted.
  private func resumeRotation() {
    guard !isRotating, !isDropped else { return }
    isRotating = true
    handOver()
  }

  /// Durably copies the configuration to the newest segment, and only then closes its predecessor. The copy is needed
  /// because the configuration may have changed while the new segment was being created.
  private func handOver() {
    // The copy only adds settings, so it would not remove a cursor that was forgotten meanwhile.
    updateStoredCursors()
    let next = { [self] (failure: Problem?) in
      isHandedOver = failure == nil
      if failure == nil { closeOlderSegments() } else { finishRotation(failure) }
    }
    // Skip the copy if it is already done, or if its source is already closed. The source is the segment that
    // `membership.source` names, and by default the previous segment.
    guard !isHandedOver, let newest, let membership = newest.manifest.kind.membership,
      let source = chain[membership.source ?? membership.number - 1].flatMap({ registry[$0.id] }), source.isOpen
    else { return next(nil) }
    factory.copyConfiguration(from: source, to: newest, next)
  }

  /// Closes, one at a time, each open segment that has a successor of its kind. Then ends the rotation.
  private func closeOlderSegments() {
    guard let intake = openSegments.last(where: { !isNewestOfItsKind($0.id) })?.intake else {
      return finishRotation(nil)
    }
    intake.close { [self] failure in
      if failure == nil { closeOlderSegments() } else { finishRotation(failure) }
    }
  }

  private func finishRotation(_ failure: Problem?) {
    isRotating = false
    releaseSegments()
    rotationWaiters.resumeAll(failure)
  }

  // MARK: Consumers

  /// Registers a consumer for one notification. The consumer must subscribe again to get another.
  func subscribe(_ consumer: some QueueConsumer) { consumers[ObjectIdentifier(consumer)] = consumer }
  func unsubscribe(_ consumer: some QueueConsumer) { consumers[ObjectIdentifier(consumer)] = nil }

  /// Makes all waiting consumers respond immediately, and allows no further waits.
  func endWaits() {
    allowsWaits = false
    for consumer in exchange(&consumers, with: [:]).values { consumer.endWait() }
  }

  private func notifyConsumers() {
    for consumer in exchange(&consumers, with: [:]).values { consumer.queueChanged() }
  }

  /// Records that a consumer has processed the results up to `cursor`, and releases the segments that are then
  /// unneeded.
  ///
  /// - Parameter then: called once the cursor would hold its results after a restart too.
  func acknowledge(_ cursor: QueueCursor, as name: String, _ then: @escaping (Problem?) -> Void) throws(Problem) {
    try checkCursors()
    let before = chain.cursors[name]
    do { try chain.acknowledge(cursor, as: name, at: uptime.now) } catch { throw QueueProblem.cursor(error, of: self) }
    if chain.cursors[name]?.holdsSameSegments(as: before) != true { cursorsChanged() }
    cursorWriter.whenHolding(name, then)
  }

  /// - Parameter then: called once the removal is durable.
  func forgetCursor(named name: String, _ then: @escaping (Problem?) -> Void) throws(Problem) {
    try checkCursors()
    guard chain.cursors[name] != nil else { throw QueueProblem.missingCursor(of: self.name) }
    chain.forgetCursor(named: name)
    cursorsChanged()
    cursorWriter.whenDurable(then)
  }

  /// Throws unless a change of the cursors can be stored.
  private func checkCursors() throws(Problem) {
    guard !isDropped else { throw QueueProblem.missing(name) }
    guard hasCursors, !openSegments.isEmpty else { throw .unreadable }
  }

  private func cursorsChanged() {
    updateStoredCursors()
    releaseSegments()
  }

  /// Writes the cursors to the open segments. The first call that finds a segment in memory reads them from there.
  private func updateStoredCursors() {
    guard !isDropped, current != nil else { return }
    if !exchange(&hasCursors, with: true) { chain.restore(settings.cursors) }
    // `settings` prefers an ordinary segment. A delayed one outlives many of those, and would collect all their writes.
    let ordinary = openOrdinarySegments
    cursorWriter.store(chain.cursors, in: ordinary.isEmpty ? openSegments : ordinary)
  }

  // MARK: Retention

  /// Releases the segments that the queue no longer needs, once their failed tasks and keys are copied. With the
  /// `hold` option, acknowledged segments are deleted. Without it, finished segments are left to retention (`--keep`).
  ///
  /// - Returns: whether there may be more segments to release.
  @discardableResult func releaseSegments() -> Bool {
    guard !isDropped else { return false }
    keys.logClosedSegments()
    guard hasCursors else { return false }
    let now = uptime.now
    chain.releasable(at: now).forEach(deadLetters.copier.prepareRelease)
    // Only a deletion costs disk I/O.
    let limit = chain.holdsResults ? CoordinatorLimits.maxDeletionsPerTurn : .max
    let released = chain.release(upTo: limit, at: now) { [keys, deadLetters] in
      keys.mayRelease($0.id) && deadLetters.copier.mayRelease($0)
    }
    for id in released {
      if chain.holdsResults { registry.remove(id) } else { retention.unpin(id, isReleased: true) }
      deadLetters.store.segmentReleased(id)
    }
    updateAccount()
    return released.count == limit
  }

  /// Makes the queue reject further requests. `QueueRemoval` then cancels and deletes its segments.
  func markDropped() {
    isDropped = true
    keys.stop(because: QueueProblem.missing(name))
    account.close()
    notifyConsumers()
  }

  /// Calls `body` when no rotation is in progress.
  func whenSettled(_ body: @escaping (Problem?) -> Void) {
    guard isRotating else { return body(nil) }
    // A failure while `isRotating` is still true means that this wait has timed out, so report it. In every other case
    // a rotation has ended, but another may have started, so check again.
    rotationWaiters.wait { [self] failure in isRotating && failure != nil ? body(failure) : whenSettled(body) }
  }
}
