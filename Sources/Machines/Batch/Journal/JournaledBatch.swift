import Clockwork
import Messages

/// The `JournalMachine`'s state for one batch, from its acceptance until its end is durable.
///
/// Tasks are added in offers (groups that are appended atomically). A result can add child tasks, which wait in
/// `outbox` until they are expanded (turned into an offer). A result is published (made visible to clients) once it is
/// durable, and `seq` is its sequence number. If the batch has a `results_to` pool (a shared list of items that tasks
/// draw from), the results' values are then delivered to that pool.
struct JournaledBatch {
  private enum Stage {
    case running
    /// All results are published, but some have not been delivered to the `results_to` pool yet.
    case delivering(BatchProgress)
    /// Waiting for the response to `Effect.conclude`.
    case concluding
    /// `prerequisites` more logs must become durable before the batch's end is written.
    case ending(BatchOutcome, prerequisites: Int)
  }

  /// The progress of delivering result values to the `results_to` pool.
  private struct Delivery {
    /// The `seq` of the last delivered result.
    var through: Int
    var isInProgress = false
  }

  private var manifest: BatchManifest
  /// Created from `manifest` when an offer needs it.
  private var encoder: BatchManifest.AdditionEncoder?
  /// The batch's task log, with its queue of offers.
  private var intake: Intake<TaskLog>
  /// Whether any addition had an idempotency key.
  private var hasKeys = false
  private var results: ResultLog
  private var outbox: Outbox
  /// The number of durable tasks.
  private var total: Int
  /// The `seq` of the last durable result.
  private var published = 0
  private var delivery: Delivery?
  /// Whether the batch was canceled but the scheduler has not been notified yet. The notification waits until the
  /// offers that clients made earlier are durable, so that the scheduler cancels their tasks too.
  private var isCancelWaiting = false
  private var stage = Stage.running

  /// - Parameter delivers: whether the batch has a `results_to` pool that exists.
  init(_ manifest: BatchManifest, _ log: TaskLog, delivers: Bool, _ limits: JournalMachine.Limits) {
    self.manifest = manifest
    total = log.writer.total
    results = ResultLog(manifest, limits)
    intake = Intake(log, manifest.isOpen ? .open : .closed, limits)
    outbox = Outbox([], limits)
    delivery = delivers ? Delivery(through: 0) : nil
  }

  /// - Parameter delivered: the `seq` of the last result in the batch's `results_to` pool, or nil if there is no such
  ///   pool.
  init(
    _ manifest: BatchManifest, _ recovery: borrowing BatchRecovery, delivered: Int?, _ limits: JournalMachine.Limits
  ) {
    self.manifest = manifest
    total = recovery.table.count
    published = recovery.resultCount
    hasKeys = !recovery.additions.isEmpty
    results = ResultLog(manifest, recovery, limits)
    let state: IntakeState = recovery.isCancelled ? .cancelled : recovery.isOpen ? .open : .closed
    intake = Intake(TaskLog(manifest.id, recovery), state, limits)
    outbox = Outbox(recovery.growth.pending, limits)
    delivery = delivered.map { Delivery(through: $0) }
  }

  private var id: UUIDv7 { manifest.id }
  var intakeState: IntakeState { manifest.isOpen ? intake.state : .closed }
  /// The number of tasks, including those that are not durable yet.
  var offered: Int { intake.offered }
  var isDurablyClosed: Bool { intakeState == .closed && !intake.hasRequests }
  /// The batch's deduplication keys, counts of child tasks, shared context and uploaded code.
  var frontier: Frontier { intake.log.frontier }

  // MARK: Tasks

  mutating func add(
    _ offer: consuming TaskOffer, _ request: JournalMachine.Request, at time: Timestamp,
    into output: inout JournalOutput
  ) {
    guard intakeState == .open else { return output.emit(.acknowledge(request, .closed)) }
    let count = offer.count
    intake.add(stage(offer, at: time), count: count, request, into: &output)
  }

  /// Prepares an offer for writing, with the updated manifest that will be recorded along with it.
  private mutating func stage(_ offer: consuming TaskOffer, at time: Timestamp) -> StagedOffer {
    if offer.hasIDs, !manifest.hasIDs {
      manifest.hasIDs = true
      encoder = nil
    }
    let encoder = encoder ?? BatchManifest.AdditionEncoder(manifest)
    self.encoder = encoder
    return StagedOffer(offer, encoder, addedAt: time, capacity: intake.freeCapacity)
  }

  mutating func close(_ request: JournalMachine.Request, into output: inout JournalOutput) {
    if intakeState == .open { output.emit(.intakeStopped(id)) }
    intake.close(request, into: &output)
  }

  mutating func resume(into output: inout JournalOutput) { intake.resume(into: &output) }

  /// Called when the oldest pending offer, or the request to close the batch, has become durable.
  mutating func settleOffer(at time: Timestamp, into output: inout JournalOutput) {
    var entry = intake.settle()
    if let staged = entry.offer.take() {
      // Only an offer of child tasks has a cursor, which marks the last parent result that the offer covers.
      let cursor = staged.offer.cursor
      hasKeys = hasKeys || staged.offer.addition != nil
      schedule(staged, from: entry.firstIndex, at: time, into: &output)
      if let cursor { output.emit(.schedule(.parentsSettled(id, count: outbox.settle(through: cursor)))) }
    } else {
      output.emit(.schedule(.batchClosed(id)))
    }
    for request in entry.requests { output.emit(.acknowledge(request, nil)) }
    cancelIfDue(into: &output)
    expandIfDue(into: &output)
  }

  /// Publishes the tasks of a durable offer and passes them to the scheduler. `first` is the index of the first task.
  private mutating func schedule(
    _ staged: consuming StagedOffer, from first: Int, at time: Timestamp, into output: inout JournalOutput
  ) {
    total = first + staged.table.count
    // Some tasks fail without being sent, such as invalid children. They get their results here.
    let refused = ResultGroup(
      staged.refusals.map { TaskEnd(batch: id, index: first + $0.position, status: .error, detail: $0.detail) })
    let tasks = JournalMachine.PublishedTasks(
      indexes: first..<total, hasIDs: staged.offer.hasIDs,
      receipt: TaskReceipt(first: first, duplicates: staged.offer.count - staged.table.count),
      taken: staged.offer.takenItems, refused: refused.counts)
    output.emit(.publish(id, .tasks(tasks)))
    staged.table.resolveStartTimes(at: time)
    output.emit(.schedule(.tasksAdded(id, staged.table)))
    // Add these results only after the scheduler has the tasks, because they may use up a pool's last items, which
    // closes the batch.
    if !refused.ends.isEmpty { add(refused, into: &output) }
  }

  /// Rejects the offers that are not durable. Child tasks are expanded again, because no client would resend them.
  mutating func rollBack(into output: inout JournalOutput) {
    let hasChildren = intake.offers.contains { $0.offer.cursor != nil }
    intake.rollBack(retry: hasChildren ? outbox.currentExpansion.map { .expand($0) } : nil, into: &output)
    cancelIfDue(into: &output)
  }

  // MARK: Tasks that results add

  mutating func expandIfDue(into output: inout JournalOutput) {
    if let next = outbox.next(of: id, durable: published, haveAllEnded: published >= total, scopes: frontier.scopes) {
      output.emit(.expand(next))
    }
  }

  /// Queues the offer that an expansion produced. Unlike a client's offer, it is accepted even if the batch is closed,
  /// and children beyond the batch's capacity are skipped.
  mutating func addChildren(_ offer: consuming TaskOffer, at time: Timestamp, into output: inout JournalOutput) {
    let count = min(offer.count, intake.freeCapacity)
    intake.enqueue(stage(offer, at: time), reserving: count, into: &output)
  }

  // MARK: Control

  /// Cancels the batch at once, even while the journal cannot be written. Only the acknowledgment waits for the commit.
  mutating func cancel(_ request: JournalMachine.Request, into output: inout JournalOutput) {
    results.append(.cancelled, into: &output)
    if manifest.isOpen { output.emit(.intakeStopped(id)) }
    intake.cancel()
    isCancelWaiting = true
    cancelIfDue(into: &output)
    results.commit(then: .acknowledge(request), into: &output)
  }

  private mutating func cancelIfDue(into output: inout JournalOutput) {
    guard isCancelWaiting, !intake.hasRequests else { return }
    isCancelWaiting = false
    output.emit(.schedule(.cancel(id)))
  }

  /// Changes the batch's settings, or pauses or resumes it. Like a cancellation, this takes effect at once.
  mutating func change(
    _ change: BatchChange, isPaused: Bool?, _ request: JournalMachine.Request, into output: inout JournalOutput
  ) {
    if !change.isEmpty {
      results.append(.changed(change.bytes[...]), into: &output)
      output.emit(.schedule(.change(id, change)))
    }
    if let isPaused {
      results.append(.suspended(isPaused), into: &output)
      output.emit(.schedule(.pause(id, isPaused)))
    }
    results.commit(then: .acknowledge(request), into: &output)
  }

  mutating func append(_ record: JournalRecord, into output: inout JournalOutput) {
    results.append(record, into: &output)
  }

  mutating func commit(then step: JournalOutput.Step?, into output: inout JournalOutput) {
    results.commit(then: step, into: &output)
  }

  // MARK: Results

  mutating func add(_ group: consuming ResultGroup, into output: inout JournalOutput) {
    let firstSeq = results.received + 1
    let frontier = frontier
    // Queue each result's child tasks. A parent whose children were all dropped is reported as settled at once.
    let childless = group.stageAdditions { outbox.add($0, of: $1, seq: firstSeq + $2, frontier) }
    results.add(group, of: total, into: &output)
    if childless > 0 { output.emit(.schedule(.parentsSettled(id, count: childless))) }
  }

  mutating func flush(into output: inout JournalOutput) { results.flush(into: &output) }

  mutating func appendEncoded(_ encoded: ResultRecords.Encoded, into output: inout JournalOutput) {
    results.appendEncoded(encoded, into: &output)
  }

  mutating func commitAfterResults(then step: JournalOutput.Step, into output: inout JournalOutput) {
    results.commitAfterResults(then: step, into: &output)
  }

  mutating func publish(_ group: JournalMachine.PublishedResults, into output: inout JournalOutput) {
    published = group.through
    output.emit(.publish(id, .results(group)))
    deliver(into: &output)
    expandIfDue(into: &output)
  }

  mutating func delivered(through seq: Int, into output: inout JournalOutput) {
    if delivery != nil { delivery = Delivery(through: seq) }
    deliver(into: &output)
  }

  /// Starts the next delivery, or concludes the batch if it has ended and everything is delivered. Deliveries run one
  /// at a time and include only durable results, because the pool's log records the last `seq` that it has received.
  mutating func deliver(into output: inout JournalOutput) {
    if let delivery, delivery.isInProgress || delivery.through < published {
      if !delivery.isInProgress { output.emit(.deliver(id, after: delivery.through, through: published)) }
      self.delivery?.isInProgress = true
    } else if case .delivering(let progress) = stage {
      stage = .concluding
      output.emit(.conclude(id, progress))
    }
  }

  // MARK: Ending the batch

  /// Begins to end the batch, once every task has a durable result. Any remaining results are delivered first.
  mutating func conclude(_ progress: BatchProgress, into output: inout JournalOutput) {
    stage = .delivering(progress)
    deliver(into: &output)
  }

  /// Commits the logs that must be durable before the batch's end is written. Recovery does not read the logs of an
  /// ended batch, so its pools must first have recorded which items it used.
  mutating func end(_ outcome: consuming BatchOutcome, into output: inout JournalOutput) {
    if frontier.hasHistory || frontier.growth != BatchGrowth() { outcome.growth = frontier.growth }
    let pools = manifest.poolJoin?.sources.map(\.pool) ?? []
    stage = .ending(outcome, prerequisites: pools.count + 1)
    for pool in pools { output.commit(LogID(pool, .uses), then: .prerequisiteCommitted(id)) }
    results.commit(then: .prerequisiteCommitted(id), into: &output)
  }

  mutating func prerequisiteCommitted(into output: inout JournalOutput) {
    guard case .ending(let outcome, let remaining) = stage else { return }
    stage = .ending(outcome, prerequisites: remaining - 1)
    // Write the end only when the last of the prerequisite logs has become durable.
    guard remaining == 1 else { return }
    let log = LogID(id, .ended)
    output.emit(.create(log))
    manifest.isKeyless = manifest.kind.isSegment && !hasKeys
    output.append(LogChunk(log: log, bytes: EndedBatch.record(manifest, outcome)))
    output.commit(log, then: .end(outcome))
  }
}
