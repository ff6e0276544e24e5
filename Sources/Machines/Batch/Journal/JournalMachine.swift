package import Clockwork
import JSON
package import Messages

/// The state machine that decides what is written to the journal, and what may happen once it is durable.
///
/// The store is the journal's storage backend. A pool is a shared list of items that tasks draw from. An offer is a
/// group of tasks or items that is appended atomically. `seq` is a result's sequence number in its batch. To publish is
/// to make data visible to clients.
///
/// The order of the effects guarantees the following:
/// - Tasks and items are published, scheduled and acknowledged only after they are durable. A batch also waits until
///   the pools that it names are durable.
/// - The offers that one commit makes durable are acknowledged one by one, but their shards are planned together.
/// - A request is rejected because of a store failure only after all its records have been removed.
/// - A non-repeatable task (one that must not run twice) is sent only after the intent to send it is durable.
/// - Results are published only after they are durable, in their order of arrival, with consecutive `seq`s.
/// - The child tasks that a result adds become durable with the result, and are written to the task log exactly once.
///   The batch does not end before then.
/// - A batch's end is written only after its results, their delivery to a pool and its uses of items are durable.
package struct JournalMachine {
  /// A submitted batch whose acceptance is not durable yet.
  private struct PendingBatch {
    var submission: Submission
    let request: Request
    /// The number of pools whose commit the batch is still waiting for.
    var pendingPoolCount: Int
  }

  private let limits: Limits
  private var submissions: [UUIDv7: PendingBatch] = [:]
  private var batches: [UUIDv7: JournaledBatch] = [:]
  /// Each pool's item log, with its queue of offers.
  private var pools: [UUIDv7: Intake<ItemLog>] = [:]
  /// The last `seq` that an earlier coordinator delivered, by pool and then by batch. (A batch can deliver its results
  /// to a pool as new items.) A restored batch resumes its delivery from there.
  private var delivered: [UUIDv7: [UUIDv7: Int]] = [:]
  /// Collects the effects, and tracks the pending commits with the step (follow-up action) that waits for each.
  private var output = JournalOutput()

  package init(limits: Limits = Limits()) { self.limits = limits }

  // MARK: Queries

  /// Whether a batch or a pool accepts more offers. Returns `closed` if it has ended or was removed.
  package func intakeState(of id: UUIDv7) -> IntakeState { batches[id]?.intakeState ?? pools[id]?.state ?? .closed }

  /// Whether the running batch is closed, and all requests to add to it or to close it have been acknowledged.
  package func isDurablyClosed(_ id: UUIDv7) -> Bool { batches[id]?.isDurablyClosed ?? false }

  /// The number of tasks of a batch, or items of a pool, including those that are not durable yet.
  package func offered(to id: UUIDv7) -> Int { batches[id]?.offered ?? pools[id]?.offered ?? 0 }

  /// Whether the pool's items are single-use or reusable.
  package func use(ofPool id: UUIDv7) -> Pool.Use? { pools[id]?.log.manifest.use }

  /// The counts of the child tasks that the batch's results have added or skipped. Nil if the batch has ended.
  package func growth(of id: UUIDv7) -> BatchGrowth? { batches[id]?.frontier.growth }

  /// The value that a result has set for all later tasks of the batch, such as robots.txt rules.
  package func context(of id: UUIDv7) -> BatchContext? { batches[id]?.frontier.context }

  /// The code that was uploaded for the batch's tasks. Empty if the batch has ended.
  package func code(of id: UUIDv7) -> BatchCode { batches[id]?.frontier.code ?? BatchCode() }

  /// The total size of the uploaded code of all running batches.
  package var codeBytes: Int { batches.values.reduce(0) { $0 + $1.frontier.code.byteCount } }

  /// Whether a retry of the running batch has anything to inherit, such as deduplication keys or uploaded code.
  package func hasHistory(_ id: UUIDv7) -> Bool { batches[id]?.frontier.hasHistory ?? false }

  /// Whether no offer to the pool is in progress.
  package func isIdle(pool id: UUIDv7) -> Bool { pools[id]?.isIdle ?? true }

  /// Whether no write to the store is pending.
  package var isIdle: Bool { output.isIdle }

  /// The number of results that have arrived but are not appended yet, and the size of their values.
  package var queued: (results: Int, bytes: Int) { output.queued }

  // MARK: Inputs

  /// Handles one input, and appends its effects in the order in which they must be performed.
  ///
  /// - Parameter time: the wall clock time, used to convert the `start_at` of added tasks into a delay.
  package mutating func handle(_ input: consuming Input, at time: Timestamp, into effects: inout [Effect]) {
    swap(&effects, &output.effects)
    defer { swap(&effects, &output.effects) }
    // In `batches[id]?.method() ?? fallback`, the fallback runs only if there is no such batch.
    switch consume input {
    case .submit(let submission, let request): submit(submission, request)
    case .addTasks(let id, let offer, let added, let request):
      guard let index = batches.index(forKey: id) else { return output.emit(.acknowledge(request, .closed)) }
      batches.values[index].add(offer, request, at: added, into: &output)
    case .addItems(let id, let offer, let request):
      pools[id]?.add(offer, count: offer.count, request, into: &output) ?? output.emit(.acknowledge(request, .closed))
    case .close(let id, let request):
      batches[id]?.close(request, into: &output) ?? pools[id]?.close(request, into: &output) ?? acknowledge(request)
    case .cancel(let id, let request): batches[id]?.cancel(request, into: &output) ?? acknowledge(request)
    case .change(let id, let change, let isPaused, let request):
      batches[id]?.change(change, isPaused: isPaused, request, into: &output) ?? acknowledge(request)
    case .createPool(let manifest): createPool(manifest)
    case .removePool(let id, let request): removePool(id, request)
    case .poolRestored(let recovery): restore(recovery)
    case .batchRestored(let batch): restore(batch)
    case .recordIntent(let shard, let wireID, let indexes):
      let intent = JournalRecord.sent(shard: wireID, node: shard.node, indexes: indexes, history: shard.history)
      batches[shard.batch]?.append(intent, into: &output)
      batches[shard.batch]?.commit(then: .send(shard.id), into: &output)
    case .record(let id, let record, let commits):
      batches[id]?.append(record, into: &output)
      if commits { batches[id]?.commit(then: nil, into: &output) }
    case .results(let id, let group): update(id) { $0.add(group, into: &$1) }
    case .barrier(let id, let request) where pools[id] != nil:
      output.commit(LogID(id, .uses), then: .acknowledge(request))
    case .barrier(let id, let request):
      batches[id]?.commitAfterResults(then: .acknowledge(request), into: &output) ?? acknowledge(request)
    case .batchEnded(let id, let progress):
      batches[id]?.commitAfterResults(then: .conclude(progress), into: &output)
      batches[id]?.flush(into: &output)
    case .itemsSettled(let id, let settlements): append(settlements, to: id)
    case .committed(let commit): complete(commit, at: time)
    case .erased(let erasure): output.complete(erasure)
    case .resume(let id): batches[id]?.resume(into: &output) ?? pools[id]?.resume(into: &output)
    case .flush(let id): update(id) { $0.flush(into: &$1) }
    case .encoded(let encoded): update(encoded.chunk.log.owner) { $0.appendEncoded(encoded, into: &$1) }
    case .delivered(let id, let seq): batches[id]?.delivered(through: seq, into: &output)
    case .expanded(let id, let offer, let added): batches[id]?.addChildren(offer, at: added, into: &output)
    case .concluded(let id, let outcome): batches[id]?.end(outcome, into: &output)
    case .storeFailed: rollBack()
    }
  }

  /// Takes the steps that were waiting for the commit, or for earlier commits of its log.
  private mutating func complete(_ commit: Commit, at time: Timestamp) {
    let steps = output.takeSteps(through: commit)
    // Planned one by one, each offer would become a shard, which costs far more than a task.
    let isGroup = commit.log.kind == .tasks && steps.count > 1
    if isGroup { output.emit(.schedule(.grouping(true))) }
    for (_, step) in steps { perform(step, of: commit.log.owner, at: time) }
    if isGroup { output.emit(.schedule(.grouping(false))) }
  }

  /// Takes a step that was waiting for a commit. `id` is the batch or pool whose log was committed.
  private mutating func perform(_ step: JournalOutput.Step, of id: UUIDv7, at time: Timestamp) {
    switch step {
    case .acknowledge(let request): acknowledge(request)
    case .poolCommitted(let batch):
      submissions[batch]?.pendingPoolCount -= 1
      writeAcceptanceIfDue(of: batch)
    case .accept: accept(id)
    case .settleOffer:
      guard let index = batches.index(forKey: id) else { return settleItems(of: id) }
      batches.values[index].settleOffer(at: time, into: &output)
    case .send(let shard): output.emit(.schedule(.intentRecorded(shard)))
    case .publish(let results): update(id) { $0.publish(results, into: &$1) }
    case .conclude(let progress): batches[id]?.conclude(progress, into: &output)
    case .prerequisiteCommitted(let batch): batches[batch]?.prerequisiteCommitted(into: &output)
    case .end(let outcome):
      batches[id] = nil
      output.emit(.publish(id, .end(outcome)))
    }
  }

  /// Mutates a batch in place. Frequent inputs use this, because `batches[id]?` moves the large value out of the
  /// dictionary and back.
  private mutating func update(_ id: UUIDv7, _ change: (inout JournaledBatch, inout JournalOutput) -> Void) {
    if let index = batches.index(forKey: id) { change(&batches.values[index], &output) }
  }

  private mutating func acknowledge(_ request: Request) { output.emit(.acknowledge(request, nil)) }

  /// Rejects all submissions and offers that are not durable yet.
  private mutating func rollBack() {
    for (id, pending) in exchange(&submissions, with: [:]).sorted(by: { $0.key < $1.key }) {
      output.abandonCommits(of: LogID(id, .tasks))
      output.emit(.drop(id, output.registerErasure(for: [pending.request], .storeFailed)))
    }
    for id in batches.keys.sorted() { batches[id]?.rollBack(into: &output) }
    for id in pools.keys.sorted() { pools[id]?.rollBack(into: &output) }
  }

  // MARK: New and restored batches

  private mutating func submit(_ submission: Submission, _ request: Request) {
    let id = submission.manifest.id
    let named = submission.manifest.pools.filter { pools[$0] != nil }
    submissions[id] = PendingBatch(submission: submission, request: request, pendingPoolCount: named.count)
    for pool in named { pools[pool]?.commit(then: .poolCommitted(id), into: &output) }
    writeAcceptanceIfDue(of: id)
  }

  /// Writes the record that marks the batch as accepted, once all its pools are durable.
  private mutating func writeAcceptanceIfDue(of id: UUIDv7) {
    guard submissions[id]?.pendingPoolCount == 0, let manifest = submissions[id]?.submission.manifest else { return }
    output.append(submissions[id]?.submission.log.accept(manifest))
    output.commit(LogID(id, .tasks), then: .accept)
  }

  /// Publishes, schedules and acknowledges a submitted batch, once its acceptance is durable.
  private mutating func accept(_ id: UUIDv7) {
    guard var pending = submissions.removeValue(forKey: id) else { return }
    let manifest = pending.submission.manifest
    let log = pending.submission.log
    let change = pending.submission.change
    var batch = JournaledBatch(manifest, log, delivers: resultsPool(of: manifest) != nil, limits)
    // The change is written only after acceptance, because recovery treats a result log without an accepted batch as
    // corruption.
    if !change.isEmpty {
      batch.append(.changed(change.bytes[...]), into: &output)
      batch.commit(then: nil, into: &output)
    }
    batches[id] = batch
    output.emit(.publish(id, .batch(manifest, total: log.writer.total)))
    pending.submission.table.resolveStartTimes(at: manifest.createdAt)
    output.emit(.schedule(.batchAdded(id, pending.submission.table, change)))
    acknowledge(pending.request)
  }

  private mutating func restore(_ batch: RestoredBatch) {
    guard let manifest = batch.recovery.manifest else { return }
    // The `seq` of the last result that was delivered to the batch's results pool, or nil if it has no such pool.
    let through = resultsPool(of: manifest).map { delivered[$0]?.removeValue(forKey: batch.id) ?? 0 }
    batches[batch.id] = JournaledBatch(manifest, batch.recovery, delivered: through, limits)
    // The task log may say that the children of some results were added, although the result log has lost those
    // results. New results will reuse their `seq`s, so write a record that marks the task log's claim as void for later
    // recoveries.
    if let counts = batch.recovery.growth.outdated {
      batches[batch.id]?.append(.growth(counts.json.bytes), into: &output)
    }
    output.emit(.schedule(.restored(batch)))
    batches[batch.id]?.deliver(into: &output)
    batches[batch.id]?.expandIfDue(into: &output)
  }

  /// The pool to which the batch delivers its results' values, if that pool exists.
  private func resultsPool(of manifest: BatchManifest) -> UUIDv7? {
    manifest.resultsTo.flatMap { pools[$0.pool] == nil ? nil : $0.pool }
  }

  // MARK: Pools

  private mutating func createPool(_ manifest: PoolManifest) {
    for kind in [LogID.Kind.items, .uses] { output.emit(.create(LogID(manifest.id, kind))) }
    var log = ItemLog(manifest, total: 0)
    log.writer.append(.pool(manifest.bytes[...]))
    pools[manifest.id] = Intake(log, .open, limits)
  }

  private mutating func restore(_ recovery: PoolRecovery) {
    guard let manifest = recovery.manifest else { return }
    pools[manifest.id] = Intake(ItemLog(manifest, total: recovery.count), recovery.isClosed ? .closed : .open, limits)
    if !recovery.resultsThrough.isEmpty { delivered[manifest.id] = recovery.resultsThrough }
    if !recovery.unwritten.isEmpty { append(recovery.unwritten, to: manifest.id) }
  }

  private mutating func removePool(_ id: UUIDv7, _ request: Request) {
    output.abandonCommits(of: LogID(id, .items))
    delivered[id] = nil
    for offer in pools.removeValue(forKey: id)?.requests ?? [] { output.emit(.acknowledge(offer, .closed)) }
    output.emit(.drop(id, output.registerErasure(for: [request], nil)))
  }

  /// Publishes and acknowledges the pool's oldest pending offer or close request, which has become durable.
  private mutating func settleItems(of id: UUIDv7) {
    guard let entry = pools[id]?.settle() else { return }
    output.emit(.publish(id, entry.offer.map { .items(count: $0.count) } ?? .poolClosed))
    for request in entry.requests { acknowledge(request) }
  }

  /// Records that tasks have finished using items. No commit is needed while their batch runs, because its result log
  /// has the same information.
  private mutating func append(_ settlements: [ItemSettlement], to pool: UUIDv7) {
    guard pools[pool] != nil else { return }
    var writer = LogWriter(LogID(pool, .uses))
    writer.append(.itemsSettled(settlements))
    output.append(writer.takeChunk())
  }
}
