import Batch
import Clockwork
import Gate
import HTTP
import Loop
import Messages

/// Drives the `DispatchMachine`, the pure state machine that schedules tasks and tracks their shards. This class feeds
/// it events about batches and nodes, delegates its effects to the components that perform them, and serves queries
/// about its state.
///
/// A node is used only after `Fencing` has admitted it, which ensures that no other coordinator process controls it. A
/// non-repeatable task is one that must not run twice.
///
/// After a restart, nodes may still be running shards that the previous coordinator sent. Batches restored from the
/// journal therefore wait in `machine.takeover` until the nodes have listed their shards.
///
/// Guarded by: the loop's thread; each entry point asserts this.
final class Dispatcher: FencingDelegate, @unchecked Sendable {
  /// Whether clients must authenticate. If not, this coordinator sends no uploaded code to nodes.
  var authenticatesClients = false
  /// Called after each input, because the scheduler may then have capacity for more tasks.
  var onInputHandled: () -> Void = {}
  /// Whether the coordinator is shutting down. The result streams of idle batches then end, and their clients
  /// reconnect.
  private(set) var isDraining = false
  let findings: FindingRedaction

  private let registry: BatchRegistry
  private let retention: BatchRetention
  private let journal: Journal
  private let keeper: ResultKeeper
  private let secrets: SecretStore
  private let nodes: NodeRegistry
  private let fencing: Fencing
  private let leases: LeaseBroker
  private let controller: BatchController
  private let transport: ShardTransport
  private let loop: EventLoop
  private let log: Log
  private var machine = DispatchMachine(seed: .random(in: 0 ... .max))
  /// The inputs that wait for `feed` to pass them to the machine. `isFeeding` is true while `feed` processes them.
  @exclusivity(unchecked) private var inputs: [DispatchMachine.Input] = []
  private var isFeeding = false
  /// Fires at the time at which the machine asked to be woken.
  private var timer: LoopTimer?
  /// The reason why each node last refused a shard. A reason is not logged again until the node finishes a shard.
  private var refusals: [String: String] = [:]
  /// Whether the journal cannot take more results. Dispatch is paused while this is true.
  private var isFull = false
  /// Repeats `checkCapacity` while `isFull` is true.
  private var capacityTimer: LoopTimer?

  init(
    registry: BatchRegistry, retention: BatchRetention, journal: Journal, keeper: ResultKeeper, secrets: SecretStore,
    nodes: NodeRegistry, fencing: Fencing, leases: LeaseBroker, controller: BatchController, transport: ShardTransport,
    loop: EventLoop, log: Log
  ) {
    self.registry = registry
    self.retention = retention
    self.journal = journal
    self.keeper = keeper
    self.secrets = secrets
    self.nodes = nodes
    self.fencing = fencing
    self.leases = leases
    self.controller = controller
    self.transport = transport
    self.loop = loop
    self.log = log
    findings = FindingRedaction(registry: registry, on: loop)
    fencing.delegate = self
    transport.dispatcher = self
    keeper.onStored = { [weak self] in self?.checkCapacity() }
  }

  /// Called when the journal starts failing or recovers.
  func journalChanged() { checkCapacity() }

  /// Sets how long non-repeatable tasks wait for an unreachable node to return. Call this before `begin`.
  func setGrace(_ grace: Duration) { machine.grace = grace }

  /// Starts dispatching after the coordinator has joined the cluster.
  ///
  /// - Parameters:
  ///   - term: identifies this coordinator process to the nodes. It includes the epoch, a generation number by which
  ///     nodes reject superseded processes.
  ///   - raiseEpoch: durably stores a changed term.
  func begin(_ term: JournalTerm, raiseEpoch: @escaping RaiseEpoch) {
    fencing.begin(term, raiseEpoch: raiseEpoch)
    feed(.joined)
  }

  /// Permanently ends all contact with the nodes, because another coordinator has taken over.
  func depose() {
    feed(.deposed)
    nodes.authorities = [:]
    close()
  }

  // MARK: Batches

  /// Restores a batch from the journal. The batch waits until the nodes have reported which of its shards they hold.
  func restore(_ batch: BatchRecord, _ recovery: consuming BatchRecovery) {
    batch.lastKnownProgress.counts = recovery.table.counts
    batch.lastKnownProgress.waitingFor = .capacity
    batch.lastKnownProgress.isPaused = recovery.isPaused
    batch.restoredStopReason = recovery.stopReason
    let losses = recovery.losses.map { batch.lossReport($0) }
    journal.writer.feed(
      .batchRestored(
        RestoredBatch(id: batch.id, recovery: recovery, acceptedAt: batch.createdInstant, losses: losses)))
    pauseIfSecretsAreMissing(batch)
  }

  /// Pauses a batch whose tasks need secrets that this coordinator does not have, so that the client can supply them.
  func pauseIfSecretsAreMissing(_ batch: BatchRecord) {
    guard case let missing = secrets.missingNames(for: batch), !missing.isEmpty else { return }
    controller.recordStop(
      of: batch, "the secrets \(missing.joined(separator: ", ")) are not stored; supply them again and resume")
    feed(.pause(batch.id, true))
  }

  /// Pauses the batch and applies `change`, on behalf of `Fencing`. Calls `then` once both are durable.
  func pause(_ batch: BatchRecord, _ change: BatchChange, _ then: @escaping () -> Void) {
    controller.change(batch, isPaused: true, change, then)
  }

  // MARK: Nodes

  /// Builds the scheduler's view of a node from the node's polled load.
  func report(
    of node: String, _ load: MemberLoad, _ availability: NodeReport.Availability, tags: ReportedTags
  ) -> NodeReport {
    var report = NodeReport(
      name: node, availability: availability, capacity: load.capacity, load: load.running + load.queued,
      coordinators: load.coordinators, taskTypes: load.taskTypes, workerSlots: load.workerSlots)
    if !authenticatesClients { report.taskTypes.removeAll { $0 == ShippedCode.taskType } }
    report.connectionsPerHost = load.connectionsPerHost
    report.shardHistory = load.shardHistory
    report.repeatableTypes = load.repeatableTypes
    report.tags = tags.all
    return report
  }

  /// Called with each new report of a node's load or availability.
  func nodeSeen(_ report: NodeReport, at authority: Authority) {
    guard fencing.admits(report, at: authority) else { return }
    transport.updateSender()
    leases.feed(.nodeSeen(report.name, at: authority))
    let isNew = nodes.authorities.updateValue(authority, forKey: report.name) == nil
    if isNew || query({ $0.awaitsReturn(of: report.name) }) { mark(.nodeJoined, report.name) }
    feed(.node(report))
  }

  /// Called when a node has announced that it is leaving the cluster.
  func nodeLeft(_ report: NodeReport, at authority: Authority) {
    guard fencing.isAdmitted(report.name) else { return nodeGone(report.name) }
    mark(.nodeLeft, report.name)
    nodes.authorities[report.name] = authority
    feed(.nodeLeft(report))
  }

  /// Adds an annotation to the dashboard's charts.
  private func mark(_ kind: Mark.Kind, _ node: String) { nodes.mark(kind, node: node, at: loop.now) }

  /// Called when gossip declares a node dead. The machine may wait a grace period for the node to return with its
  /// non-repeatable tasks, and the node's address is retained during that period.
  func nodeUnreachable(_ name: String) {
    guard fencing.isAdmitted(name) else { return nodeGone(name) }
    mark(.nodeDied, name)
    leases.feed(.nodeGone(name))
    feed(.nodeUnreachable(name))
    guard machine.awaitsReturn(of: name) else { return }
    log.warning(
      "node_awaited", ["node": name, "effect": "its non-repeatable tasks wait for it until it must have stopped them"])
  }

  /// Called when a node will not be waited for, for example because its address has changed. Forgets the node at once.
  func nodeGone(_ name: String) {
    if nodes.authorities[name] != nil, !machine.awaitsReturn(of: name) { mark(.nodeDied, name) }
    forget(name)
    feed(.nodeGone(name))
  }

  private func forget(_ name: String) {
    nodes.authorities[name] = nil
    refusals[name] = nil
    findings.forget(node: name)
    transport.forget(node: name)
    leases.feed(.nodeGone(name))
    fencing.forget(name)
  }

  // MARK: Queries

  /// A copy of the machine's scheduler, for read-only queries.
  var scheduler: Scheduler { machine.scheduler }

  /// The number of restored batches whose tasks may still be running on nodes that have not reported their shards yet.
  var recoveringBatches: Int { machine.takeover.count }

  func isRecovering(_ batch: UUIDv7) -> Bool { machine.takeover.holds(batch) }

  /// - Parameter explainsWaiting: pass false if only the counts and `missingTaskTypes` are needed.
  func progress(of batch: BatchRecord, explainsWaiting: Bool = true) -> BatchProgress {
    if let outcome = batch.outcome { return outcome.progress }
    let scheduled = query { $0.scheduler.progress(of: batch.id, explainsWaiting: explainsWaiting) }
    var progress = (scheduled ?? batch.lastKnownProgress).adding(retried: batch.retriedBefore)
    // The scheduler receives a restored batch only after a node has responded.
    if progress.isPaused, progress.waitingFor == .capacity { progress.waitingFor = .paused }
    // Tasks whose results are not durable yet still count as running.
    progress.counts.showAsRunning(batch.unpublished)
    return progress
  }

  /// The load of each running batch. This is much cheaper than calling `progress` for each batch.
  var loads: [(batch: BatchRecord, load: BatchLoad)] {
    let scheduledLoads = machine.scheduler.loads
    return registry.running.map { batch in
      var load =
        scheduledLoads[batch.id]
        ?? BatchLoad(counts: batch.lastKnownProgress.counts, isCancelled: batch.lastKnownProgress.isCancelled)
      load.counts.showAsRunning(batch.unpublished)
      return (batch, load)
    }
  }

  /// How long the batch's oldest task has waited for its first attempt. Tasks with a delay do not count.
  func longestWait(in batch: BatchRecord) -> Duration {
    query { $0.oldestWaiting(in: batch.id) }.map { max(.zero, loop.now - $0) } ?? .zero
  }

  func task(_ index: Int, of batch: BatchRecord) -> TaskProgress? { machine.scheduler.task(index, of: batch.id) }

  /// The number of batches that have not ended, without those that only store a schedule.
  var runningBatches: Int { max(0, unendedBatches - registry.definitions.count) }

  private var unendedBatches: Int { machine.runningBatches + keeper.endingBatches }

  /// The number of running batches that can make progress. This excludes, for example, a batch that is only waiting for
  /// its client to add tasks, and batches that have no node to run on.
  var busyBatches: Int {
    guard !fencing.isFenced else { return 0 }
    let expected = nodes.expectedNodes()
    // A node that has joined but not yet reported its task types may support the type that a batch is waiting for.
    let allNodesReported = expected?.allSatisfy { nodes.authorities[$0] != nil } ?? true
    // While no node is known (`expected` is nil), restored batches cannot make progress either.
    return unendedBatches - machine.scheduler.idleBatches(allNodesReported: allNodesReported)
      - (expected == nil ? machine.takeover.count : 0)
  }

  /// Whether the batch is stalled until a node joins: it has waiting tasks but no running ones, and no other batch can
  /// make progress either.
  func lacksNodes(_ batch: BatchRecord) -> Bool {
    let counts = progress(of: batch).counts
    return counts.running == 0 && counts.waiting > 0 && busyBatches == 0
  }

  /// The size of the batch's backlog of unsent tasks; nil while the batch is being recovered.
  func waitingTasks(of batch: UUIDv7) -> Int? { machine.scheduler.waitingTasks(of: batch) }

  /// The task counts by state, summed over all running batches.
  var taskTotals: TaskCounts { machine.scheduler.totals }

  /// The number of tasks for which a second, concurrent attempt was started (hedging), across all batches.
  var hedgedTotal: Int { machine.scheduler.hedgedTotal }

  // MARK: Shutdown

  /// Stops dispatching, and waits for non-repeatable tasks that the journal records as sent to reach their nodes. A
  /// node that restarts cannot prove that a task never arrived, so the next coordinator would end it as `unknown`.
  func finishSending(within wait: Duration) async {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      loop.execute { [self] in
        // Reporting that the journal is full stops the machine from sending new tasks.
        feed(.full(true))
        awaitTransit(until: loop.now + min(wait, CoordinatorLimits.shardConfirmationWait)) { continuation.resume() }
      }
    }
  }

  /// Polls until the nodes have confirmed receiving all non-repeatable tasks that were sent, or until the deadline.
  private func awaitTransit(until deadline: Instant, _ done: @escaping () -> Void) {
    guard machine.hasTasksInTransit, loop.now < deadline else { return done() }
    loop.schedule(after: .milliseconds(5)) { [self] in awaitTransit(until: deadline, done) }
  }

  /// Sets `isDraining`, and notifies the readers of each batch so that idle result streams end.
  func drain() {
    isDraining = true
    for batch in Array(registry.all) { batch.notifyFollowers() }
  }

  /// Aborts all requests to nodes. The nodes keep running their shards for a while, so that a successor can resume
  /// them.
  func close() {
    loop.assertCurrent()
    timer?.cancel()
    capacityTimer?.cancel()
    fencing.close()
    leases.close()
    transport.close()
  }

  // MARK: The machine

  /// Reads the machine's state on hot paths (once per poll or shard). Calling a method on the property would first copy
  /// the whole machine, and only `inout` access prevents that. `body` must not mutate the machine.
  func query<Value>(_ body: (inout DispatchMachine) -> Value) -> Value { body(&machine) }

  /// Passes an input to the machine and performs the resulting effects. If an effect causes another input, that input
  /// is queued and handled afterward.
  func feed(_ input: DispatchMachine.Input) {
    loop.assertCurrent()
    inputs.append(input)
    guard !isFeeding else { return }
    isFeeding = true
    defer {
      isFeeding = false
      onInputHandled()
    }
    var effects: [DispatchMachine.Effect] = []
    var next = 0
    while next < inputs.count {
      let input = inputs[next]
      // Overwrite the queue's reference with a placeholder, so that a batch's task table is uniquely referenced and is
      // not copied.
      inputs[next] = .wake
      next += 1
      if machine.takeover.count > 0 { machine.expectedNodes = nodes.expectedNodes() }
      machine.handle(input, at: loop.now, into: &effects)
      for effect in effects { perform(effect) }
      effects.removeAll(keepingCapacity: true)
    }
    inputs.removeAll(keepingCapacity: true)
  }

  private func perform(_ effect: DispatchMachine.Effect) {
    switch effect {
    case .ended(let ends):
      nodes.lostTasks.add(ends)
      if let batch = ends.first.flatMap({ registry[$0.batch] }) { keeper.store(ends, of: batch) }
    case .attemptFailed(let attempt, let shard):
      if let batch = registry[attempt.batch] { keeper.recordFailedAttempt(attempt, reportedBy: shard, of: batch) }
    case .stopped(let id, let cause): if let batch = registry[id] { controller.recordStop(of: batch, cause) }
    case .nodeLost(let loss): registry[loss.batch]?.recordNodeLoss(loss)
    case .paused(let pause): registry[pause.batch]?.recordPause(pause)
    case .batchEnded(let id, let progress):
      guard let batch = registry[id] else { return }
      batch.lastKnownProgress = progress
      batch.awaitsStopReason = false
      keeper.end(batch, progress.adding(retried: batch.retriedBefore))
    case .read(let shard): transport.read(shard)
    case .readTimeout(let shard): transport.readTimeout(of: shard)
    case .recordIntent(let shard, let wireID, let indexes): transport.recordIntent(shard, wireID, indexes)
    case .retractIntent(let batch, let indexes): transport.retractIntent(indexes, of: batch)
    case .omitTasks(let id, let indexes): transport.omitTasks(indexes, of: id)
    case .post(let shard, let wireID, let time): transport.post(shard, wireID, beginWithin: time)
    case .attach(let shard, let wireID, let count): transport.attach(shard, wireID, after: count)
    case .abortRequest(let id): transport.abort(id)
    case .cancel(let number, let shard, let wireID, let cancellation):
      transport.cancel(number, shard, wireID, cancellation)
    case .acknowledge(let shard, let wireID): transport.acknowledge(shard, wireID)
    case .forget(let wireID, let node): transport.discardShard(wireID, node)
    case .listShards(let node, let inquiry): transport.inquire(node, inquiry)
    case .nodeForgotten(let name): forget(name)
    case .log(let event): logEvent(event)
    case .wake(let moment):
      timer?.cancel()
      timer = loop.schedule(at: moment) { [weak self] in self?.feed(.wake) }
    }
  }

  // MARK: Logging

  private func logEvent(_ event: DispatchMachine.LogEvent) {
    switch event {
    case .detached(let shard, let reason):
      log.info("shard_detached", ["node": shard.node, "batch": shard.batch.text, "why": reason])
    case .attached(let shard): log.info("shard_attached", ["node": shard.node, "batch": shard.batch.text])
    case .ended(let shard, let end, let reason): logShardEnd(end, reason, of: shard)
    case .withheld(let shard):
      registry[shard.batch]?.lastShardError =
        "the coordinator cannot read the batch's tasks from its journal and is retrying"
    case .listingFailed(let node, let reason):
      log.warning("node_not_asked", ["node": node, "cause": reason, "effect": "it is asked again"])
    // An ejected node gets no tasks at all. An impaired node fails some kinds of tasks, and still gets the others.
    case .ejected(let node):
      log.warning("node_ejected", ["node": node.name, "cause": node.cause, "effect": "its tasks run on other nodes"])
    case .impaired(let node):
      findings.redact(node) { [log] in log.warning("node_impaired", ["node": node.name, "problem": $0]) }
    case .declined(let node):
      log.debug("program_declined", ["node": node])
      // Starts redacting the node's warning, so that it is ready when the batch's user asks for it.
      _ = findings.warnings(in: scheduler)
    case .restored(let node): log.info("node_restored", ["node": node])
    case .ignored(let reason): log.debug("input_ignored", ["why": "\(reason)"])
    }
  }

  private func logShardEnd(_ end: ShardEnd, _ reason: String, of shard: Shard) {
    // Computed lazily, because most shards end normally and formatting the fields costs more than handling a task.
    var fields: Log.Fields { ["node": shard.node, "batch": shard.batch.text, "how": "\(end)", "why": reason] }
    switch end {
    case .finished:
      refusals[shard.node] = nil
      registry[shard.batch]?.lastShardError = nil
    case .refused, .notSent, .withheld:
      registry[shard.batch]?.lastShardError = "node \(shard.node) accepted no tasks: \(reason)"
      if refusals.updateValue(reason, forKey: shard.node) != reason { log.warning("shard_refused", fields) }
    case .broken, .died, .left, .garbled: log.warning("shard_lost", fields)
    case .recalled: break
    }
  }

  // MARK: Backpressure

  /// Why dispatch is paused for lack of journal capacity; nil if it is not.
  var backpressureReason: String? {
    guard isFull else { return nil }
    let engine = journal.engine
    if let failure = engine.failure { return failure.text }
    if pendingBytes > JournalLimits.maxPendingResultBytes { return "the disk cannot keep up with the results" }
    return "results have reached the storage limit: cancel batches, purge finished ones, or raise --keep"
  }

  /// The size of the results that are not durable yet, including those that have not been appended to the journal.
  private var pendingBytes: Int { journal.engine.pendingBytes + keeper.waitingBytes }

  /// Pauses dispatch while results exceed the storage limit, or while the journal is failing or lagging. Resumes
  /// dispatch afterward.
  private func checkCapacity() {
    let engine = journal.engine
    let lags = pendingBytes > JournalLimits.maxPendingResultBytes
    // `freeSpace` deletes finished batches as needed, and returns whether more results fit.
    let isFull = !retention.freeSpace() || engine.failure != nil || lags
    if isFull != self.isFull {
      self.isFull = isFull
      if isFull, engine.failure == nil {
        if lags {
          log.info("journal_lags", ["pending_bytes": "\(pendingBytes)", "effect": "dispatch is paused"])
        } else {
          log.warning("no_room", ["bytes": "\(journal.byteCount)", "effect": "dispatch is paused"])
        }
      }
      feed(.full(isFull))
    }
    guard isFull, capacityTimer?.isPending != true else { return }
    capacityTimer = loop.schedule(after: CoordinatorLimits.freeSpaceCheckInterval) { [weak self] in
      self?.checkCapacity()
    }
  }
}
