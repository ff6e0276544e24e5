package import Clockwork
import Messages

/// Decides which task of which batch runs on which node and when, and gives every task exactly one result.
///
/// The scheduler is a pure state machine. A key is a host or custom string by which tasks are rate limited and routed.
/// A lane is a FIFO queue of one batch's tasks that are scheduled alike. The components share only the `Ledger`, which
/// holds the scheduler's tables:
/// - `ShardPlanner` sends shards as nodes have capacity, and alternates fairly between batches. Its `Router` assigns
///   each key a preferred node, and parks the lanes that `Admission` does not allow to send yet.
/// - A node's `StartReport` says which tasks have started. `Recaller` takes back tasks that are held (still waiting to
///   start) on a node.
/// - `Settlement` turns finished attempts and shards into results and retries.
/// - `Hedger` duplicates slow tasks (stragglers), and `Quarantine` finds tasks that crash nodes.
/// - `OutlierDetector` ejects nodes that cannot reach hosts, `Suspender` suspends nodes that fail one kind of task, and
///   `Prober` tests whether such nodes have recovered. `NodePreference` steers tasks away from these nodes, and from
///   nodes whose download store has failed.
///
/// The nodes enforce rate and concurrency limits. The scheduler only bounds how many tasks wait on a node for a limit.
package struct Scheduler: Sendable {
  private(set) var ledger: Ledger
  private var planner = ShardPlanner()
  private var recaller = Recaller()
  private var settlement: Settlement
  private var suspender: Suspender
  private var hedger = Hedger()
  private var quarantine = Quarantine()
  /// Whether there is no space left to store results. While true, no new shards are sent.
  private var isResultStorageFull = false
  /// Whether more inputs of the same group follow, so that sending waits for them.
  private var isGrouping = false
  /// Whether `Recaller` should look for held tasks to move.
  private var isReviewDue = false

  /// Only simulations pass false for the flags, to verify that their invariant checks detect the missing behavior.
  package init(seed: UInt64, ejectsNodes: Bool = true, suspendsNodes: Bool = true) {
    suspender = Suspender(suspendsNodes: suspendsNodes)
    ledger = Ledger(seed: seed, ejectsNodes: ejectsNodes)
    settlement = Settlement(seed: seed)
  }

  /// The total number of duplicates that were sent for slow tasks.
  package var hedgedTotal: Int { hedger.total }

  /// Handles one input, then sends the shards that have become possible. Effects are appended in the order in which
  /// they must be performed.
  package mutating func handle(_ input: consuming Input, at now: Instant, into effects: inout [Effect]) {
    swap(&effects, &ledger.effects)
    defer { swap(&effects, &ledger.effects) }
    ledger.now = now
    fireTimers()
    apply(input)
    applyOutlierChanges()
    for (shard, indexes) in ledger.agenda.drainCancellations() where ledger.shards.contains(shard) {
      ledger.effects.append(.cancelTasks(shard, node: ledger.nodes[ledger.shards[shard].node].name, indexes))
    }
    handleEvents()
    planner.route(&ledger)
    if !isGrouping { dispatch() }
    if let due = ledger.timers.takeWakeupRequest() { ledger.effects.append(.wake(at: due)) }
    assert(Audit.smallBatchesAreConsistent(ledger), "the scheduler's counts do not match its tasks")
  }

  private mutating func dispatch() {
    if !isResultStorageFull {
      quarantine.sendTrials(&ledger)
      for batch in planner.dispatch(&ledger) { hedger.watch(batch, &ledger) }
    } else {
      _ = ledger.agenda.drainTouched()
    }
    // Hedging and recalls use spare capacity, so they wait until dispatch has served all nodes. One pass over the nodes
    // (a round) can take several inputs.
    if !planner.isInRound {
      hedger.sendCopies(isFull: isResultStorageFull, &ledger)
      if exchange(&isReviewDue, with: false) { recaller.review(mayMove: !isResultStorageFull, &ledger) }
    }
    handleEvents()
  }

  /// The arrival time of the batch's oldest task that is waiting for its first attempt and never had a delay.
  mutating func oldestWaiting(in id: UUIDv7) -> Instant? {
    ledger.batches.id(of: id).flatMap { ledger.batches[$0].oldestWaiting() }
  }

  private mutating func apply(_ input: consuming Input) {
    switch consume input {
    case .batchAdded(let id, let table): add(id, table)
    case .tasksAdded(let id, let part):
      guard let batch = findBatch(id) else { return }
      guard ledger.batches[batch].mayGrow else { return ledger.effects.append(.ignored(.closedBatch(id))) }
      BatchControl.addTasks(part, to: batch, &ledger)
      if ledger.batches.isActive(batch) { abandon(batch) }
    case .parentsSettled(let id, let count):
      guard let batch = findBatch(id) else { return }
      ledger.batches[batch].countParents(-count)
      ledger.endIfDone(batch)
    case .batchClosed(let id):
      guard let batch = findBatch(id) else { return }
      ledger.batches[batch].close()
      ledger.endIfDone(batch)
    case .cancel(let id): if let batch = findActiveBatch(id) { BatchControl.cancel(batch, &ledger) }
    case .cancelTasks(let id, let request):
      if let batch = findActiveBatch(id) { request.apply(to: batch, recaller, &ledger) }
    case .pause(let id, let isPaused):
      guard let batch = findActiveBatch(id) else { return }
      if !isPaused { settlement.resumeStores(of: batch, &ledger) }
      setPaused(isPaused, batch)
    case .change(let id, let change):
      guard let batch = findActiveBatch(id) else { return }
      BatchControl.change(batch, change, &ledger)
      // `doubt` is set if another coordinator may have run some of the batch's tasks.
      if let doubt = change.doubt { ledger.batches[batch].abandonment = Abandonment(doubt) }
      abandon(batch)
      ledger.endIfDone(batch)
    case .node(let report): update(report)
    case .nodeGone(let name): removeNode(name)
    case .transmitted(let shard): if ledger.shards.contains(shard) { ledger.shards[shard].transmitted(at: ledger.now) }
    case .held(let shard, let tasks): applyStartReport(tasks, of: shard)
    case .attempts(let shard, let results): settle(results, of: shard)
    case .shardEnded(let shard, let end): close(shard, end)
    case .shardStranded(let shard): if ledger.shards.contains(shard) { settlement.strand(shard, &ledger) }
    case .tasksAbandoned(let shard, let tasks):
      if ledger.shards.contains(shard) { settlement.abandon(tasks, in: shard, &ledger) }
    case .keyPaused(let key, let remaining): ledger.pause(key, until: ledger.now + remaining)
    case .keyPaced(let key, let remaining, let interval):
      ledger.restorePace(of: key, until: ledger.now + remaining, interval)
    case .resultStorageFull(let isFull):
      // Continue only if the storage was full and no longer is.
      guard exchange(&self.isResultStorageFull, with: isFull), !isFull else { return }
      ledger.agenda.touchAllNodes()
      hedger.unblock(&ledger)
    case .grouping(let isGrouping): self.isGrouping = isGrouping
    case .wake: break
    }
  }

  private mutating func fireTimers() {
    while let timer = ledger.timers.popExpired(at: ledger.now) {
      switch timer {
      case .scheduled(let batch, let kind):
        Deadlines.fire(kind, of: batch, &ledger)
        if kind == .retry { planner.expectRetries() }
      case .cancelling(let batch): if ledger.batches.contains(batch) { BatchControl.cancelSlice(of: batch, &ledger) }
      case .abandoning(let batch): if ledger.batches.isActive(batch) { abandon(batch, isTimer: true) }
      case .withheld(let batch):
        guard ledger.batches.contains(batch) else { continue }
        ledger.batches[batch].setWithheld(false)
        resume(batch)
      case .stragglers(let batch): hedger.timerFired(for: batch)
      case .key(let key): if ledger.keys.contains(key) { ledger.keys.markChanged(key) }
      case .node(let node): if ledger.nodes.contains(node) { ledger.recheck(node) }
      case .failedStore(let store, let node): settlement.failedStoreTimerFired(store, on: node, &ledger)
      case .suspendedNode(let node): suspender.timerFired(for: node, &ledger)
      case .review: isReviewDue = true
      case .routing: planner.resumeRouting()
      case .dispatch: planner.resumeDispatch(&ledger)
      }
    }
    ledger.keys.expireDebts(at: ledger.now)
  }

  /// Delivers the events that components have left for each other in the ledger's `agenda`. A retired batch is one that
  /// has ended or was canceled.
  private mutating func handleEvents() {
    let events = ledger.agenda.drainEvents()
    // Handle retired batches first, so that no other event sees their queues.
    for case .retired(let batch) in events {
      planner.handle(.retired(batch), &ledger)
      settlement.forget(batch)
      Declines.forget(batch, &ledger)
      hedger.forget(batch)
    }
    for event in events {
      switch event {
      case .retired: break
      case .hasLosses(let batch): quarantine.watchLosses(of: batch)
      case .hasSuspects(let batch): quarantine.add(batch)
      case .keyPaused(let key, let node): recaller.keyPaused(key, by: node, &ledger)
      case .lastBatchEnded(let constraint, let errors):
        suspender.lastBatchEnded(with: constraint, errors: errors, ledger)
      case .demoted(let node):
        recaller.evacuate([node], &ledger)
        planner.handle(.nodesChanged(opened: false), &ledger)
      case .nodesChanged, .resumed, .reprioritized: planner.handle(event, &ledger)
      }
    }
  }

  // MARK: Batches

  private mutating func findBatch(_ id: UUIDv7) -> BatchID? {
    if let batch = ledger.batches.id(of: id) { return batch }
    ledger.effects.append(.ignored(.unknownBatch(id)))
    return nil
  }

  private mutating func findActiveBatch(_ id: UUIDv7) -> BatchID? {
    guard let batch = findBatch(id), !ledger.batches[batch].isCancelled else { return nil }
    return batch
  }

  private mutating func add(_ id: UUIDv7, _ table: consuming TaskTable) {
    guard ledger.batches.id(of: id) == nil else { return ledger.effects.append(.ignored(.knownBatch(id))) }
    let batch = BatchControl.add(id, table, &ledger)
    planner.register(batch)
    ledger.endIfDone(batch)
  }

  /// Pauses or resumes a batch. Tasks that have already started keep running.
  private mutating func setPaused(_ isPaused: Bool, _ batch: BatchID) {
    guard ledger.batches[batch].isPaused != isPaused else { return }
    ledger.batches[batch].setPaused(isPaused)
    if isPaused { recaller.batchPaused(batch, &ledger) } else { resume(batch) }
  }

  /// Continues to end, as `unknown`, the non-repeatable tasks that another coordinator may have sent.
  private mutating func abandon(_ batch: BatchID, isTimer: Bool = false) {
    guard Abandonment.advance(batch, isTimer: isTimer, &ledger) else { return }
    resume(batch)
    ledger.endIfDone(batch)
  }

  /// Lets the batch send tasks again, unless it is still suspended for another reason.
  private mutating func resume(_ batch: BatchID) {
    guard !ledger.batches[batch].isSuspended else { return }
    ledger.agenda.add(.resumed(batch))
    ledger.agenda.touchAllNodes()
    hedger.watch(batch, &ledger)
  }

  // MARK: Nodes

  /// Applies a node's status report, and adds the node if it is new.
  private mutating func update(_ report: NodeReport) {
    if let process = report.process { quarantine.retractLosses(report.name, ProcessTag(process: process), &ledger) }
    hedger.unblock(&ledger)
    if let node = ledger.nodes.id(of: report.name) {
      let process = ledger.nodes[node].process
      let affectsRouting = ledger.nodes.update(node, report, at: ledger.now)
      if process != nil, process != ledger.nodes[node].process { restarted(node) }
      guard affectsRouting else { return ledger.recheck(node) }
    } else {
      _ = ledger.addNode(report)
    }
    ledger.agenda.add(.nodesChanged(opened: report.availability == .open))
    recaller.scheduleReview(&ledger)
  }

  /// Gives a restarted node another chance, because a restart usually means that its problem was fixed.
  private mutating func restarted(_ node: NodeID) {
    ledger.outliers.restarted(node, at: ledger.now)
    suspender.forget(node, &ledger)
    if ledger.failedStores.remove(node) { ledger.agenda.add(.nodesChanged(opened: true)) }
  }

  private mutating func removeNode(_ name: String) {
    guard let node = ledger.nodes.id(of: name) else { return ledger.effects.append(.ignored(.unknownNode(name))) }
    ledger.nodes[node].crashes.recordBrokenShard()
    for shard in ledger.shards.ids where ledger.shards[shard].node == node {
      ledger.effects.append(.dropShard(shard))
      settlement.close(shard, .died, &ledger)
    }
    ledger.removeNode(node)
    suspender.nodeLeft(node, &ledger)
    ledger.agenda.add(.nodesChanged(opened: false))
  }

  /// Acts on the decisions of `OutlierDetector`. To evacuate a node is to take back waiting tasks that should avoid it.
  private mutating func applyOutlierChanges() {
    var nodesToEvacuate: Set<NodeID> = []
    for change in ledger.outliers.drainChanges() {
      switch change {
      case .moved(let host, let node):
        // The host was routed away from the node, so recall the host's tasks that still wait there.
        let backlog = ledger.keys.id(of: host.key).map { ledger.keys[$0].backlog(on: node, port: host.port) }
        if backlog?.occupancy.held ?? 0 > 0 { nodesToEvacuate.insert(node) }
      case .ejected(let node):
        nodesToEvacuate.insert(node)
        ledger.agenda.add(.nodesChanged(opened: false))
        ledger.effects.append(.nodeEjected(EjectedNode(node, ledger)))
      // A hang is a request to which a host did not respond. `hanging` means that the node is proven to be the cause,
      // because the same hosts respond to other nodes. That node is reported as impaired, but stays in service.
      case .accusedOfHangs(let node, let hangs): suspender.suspendForHangs(node, hangs, &ledger)
      case .hanging(let node): ledger.effects.append(.nodeImpaired(ImpairedNode(node, ledger)))
      case .restored(let node):
        ledger.agenda.add(.nodesChanged(opened: true))
        ledger.effects.append(.nodeRestored(ledger.nodes[node].name))
      }
    }
    if !nodesToEvacuate.isEmpty { recaller.evacuate(nodesToEvacuate, &ledger) }
  }

  // MARK: Shards

  /// Applies a node's report of which of a shard's tasks are still held there.
  private mutating func applyStartReport(_ held: [HeldTask], of shard: ShardID) {
    guard ledger.shards.contains(shard) else { return }
    StartReport.apply(held, to: shard, &ledger)
    recaller.inspect(held, of: shard, &ledger)
    hedger.watch(ledger.shards[shard].batch, &ledger)
  }

  /// Applies the results of finished attempts. Pauses the batch if `Settlement` finds a reason to.
  private mutating func settle(_ results: [AttemptResult], of shard: ShardID) {
    guard ledger.shards.contains(shard) else { return ledger.effects.append(.ignored(.unknownShard)) }
    let batch = ledger.shards[shard].batch
    let node = ledger.shards[shard].node
    if let cause = settlement.settle(results, of: shard, &suspender, &ledger), !ledger.batches[batch].isPaused {
      setPaused(true, batch)
      ledger.effects.append(.batchAutoPaused(ledger.batches[batch].id, cause))
    }
    // A node sends no acknowledgement for a shard that finishes before the acknowledgement is due, so the shard's last
    // result counts as the acknowledgement.
    if ledger.shards[shard].remaining == 0, results.last?.isComplete == true {
      StartReport.apply([], to: shard, &ledger)
    }
    if ledger.nodes[node].hasWorkers { recaller.scheduleReview(&ledger) }
    hedger.watch(batch, &ledger)
    ledger.endIfDone(batch)
  }

  /// Handles the end of a shard's request. Backs off from the node if the shard failed there, and leaves the shard's
  /// unfinished tasks to `Settlement`.
  private mutating func close(_ shard: ShardID, _ end: ShardEnd) {
    guard ledger.shards.contains(shard) else { return ledger.effects.append(.ignored(.unknownShard)) }
    let batch = ledger.shards[shard].batch
    let node = ledger.shards[shard].node
    let hasTasks = ledger.shards[shard].remaining > 0
    ledger.nodes.record(end, of: node, sentAt: ledger.shards[shard].sentAt, at: ledger.now)
    switch end {
    case .finished where !hasTasks: break
    case .left, .recalled: break
    case .withheld:
      // The tasks could not be read from the journal, so the batch backs off.
      guard hasTasks, ledger.batches.isActive(batch), !ledger.batches[batch].isSuspended else { break }
      ledger.batches[batch].setWithheld(true)
      ledger.timers.add(ledger.now + SchedulerLimits.withheldBackoff, .withheld(batch))
    case .refused(let retryAfter): ledger.backOff(node, atLeast: retryAfter)
    // A shard that finishes while it still has unfinished tasks counts as a failure of the node.
    case .finished, .broken, .died, .garbled, .notSent: ledger.backOff(node)
    }
    settlement.close(shard, end, &ledger)
    ledger.recheck(node)
  }
}
