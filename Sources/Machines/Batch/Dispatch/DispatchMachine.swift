package import Clockwork

/// The state machine (inputs in, effects out) that drives shards between a coordinator, its journal and its nodes. It
/// wraps the `Scheduler`, which decides which task goes to which node. The order of the effects guarantees the
/// following:
/// - A non-repeatable task (one that must not run twice) is sent only after the journal has durably recorded the intent
///   to send it. The intent is retracted if the task certainly did not start.
/// - If a shard's connection breaks, the machine tries to re-attach (resume the result stream) for a grace period.
///   Meanwhile the node gets no new tasks, and none of the shard's tasks run elsewhere, except repeatable ones once
///   gossip declares the node dead.
/// - During a takeover (the recovery of batches that an earlier coordinator started), no task of those batches is sent
///   until the nodes have listed the shards that they still have.
package struct DispatchMachine: Sendable {
  struct KnownNode: Sendable {
    /// The latest status of the node.
    var report: NodeReport
    /// The node's shards whose connection broke and that are being re-attached.
    var detached: Set<ShardID> = []
    /// For a node that has left the cluster, the deadline to finish its running tasks.
    var leavesBy: Instant?
    /// Whether gossip has declared the node dead while shards wait for its return.
    var isUnreachable = false
  }

  enum TimerKind: Sendable {
    /// The backoff before re-attaching to the shard has passed.
    case reattach(ShardID)
    /// The current stage of the shard's `Outage` may have expired.
    case outageExpires(ShardID)
    /// Resend the cancellation with this number.
    case cancel(Int)
    /// Ask the node again for its list of shards.
    case retryInquiry(String, inquiry: Int)
    /// The node's `leavesBy` deadline has passed.
    case leave(String)
    /// Restored batches have waited long enough for the nodes to list their shards.
    case releaseBatches
    /// Nodes that appear after this time are no longer asked for their shards.
    case takeoverEnds
  }

  // Scheduling, and the shards in flight.
  package internal(set) var scheduler: Scheduler
  /// The nodes that this coordinator knows, by name.
  var nodes: [String: KnownNode] = [:]
  /// The state of each shard in flight.
  var transfers: [ShardID: ShardTransfer] = [:]
  /// Identifies the node process that an earlier coordinator sent each shard to. Only that process can confirm that the
  /// shard never arrived, which makes its tasks safe to send again.
  private(set) var intents = InheritedIntents()
  /// The shards that are in an outage, and some that were recently.
  var outages: Set<ShardID> = []
  /// Shards that were given up on an unreachable node, which is asked to discard them if it returns.
  var abandoned = AbandonedShards()
  /// How long non-repeatable tasks wait for an unreachable node.
  package var grace = DispatchLimits.defaultGrace
  /// The pending requests that ask nodes to cancel tasks. Each has a number, which matches it to its response and
  /// retries.
  var cancellations: [Int: Cancellation] = [:]
  /// The number of the most recent cancellation request.
  var lastCancellation = 0
  /// Holds the batches that an earlier coordinator started until the nodes have listed their shards.
  package internal(set) var takeover = Takeover()
  /// The nodes whose shard lists the takeover waits for, which are all known cluster members. Nil if no node has been
  /// discovered yet. The caller keeps this up to date while `takeover` holds batches.
  package var expectedNodes: [String]? = []
  // Reasons to stop sending tasks.
  /// Whether the coordinator is out of capacity for results.
  private var isFull = false
  /// Whether sending is suspended until earlier coordinator processes are locked out of the nodes.
  private var isHeld = false
  /// Whether another coordinator has taken over.
  private var isDeposed = false
  // Timers, and the exchange of inputs and effects with the scheduler.
  var timers = Timers<TimerKind>()
  /// Inputs queued for the scheduler, in order.
  private var schedulerInputs: [Scheduler.Input] = []
  /// A reused buffer for the effects of the scheduler's latest input.
  private var schedulerEffects: [Scheduler.Effect] = []
  /// When the scheduler has asked to receive its next `wake` input.
  private var schedulerWakesAt: Instant?

  package init(seed: UInt64, ejectsNodes: Bool = true, suspendsNodes: Bool = true) {
    scheduler = Scheduler(seed: seed, ejectsNodes: ejectsNodes, suspendsNodes: suspendsNodes)
  }

  /// Handles one input, and appends effects in the order in which they must be performed.
  package mutating func handle(_ input: consuming Input, at now: Instant, into effects: inout [Effect]) {
    if case .deposed = input { isDeposed = true }
    guard !isDeposed else { return }
    fireTimers(at: now, into: &effects)
    // Apply the inputs that the timers queued first, because the new input is checked against the scheduler's state.
    if !schedulerInputs.isEmpty { runScheduler(at: now, into: &effects) }
    switch consume input {
    case .batchAdded(let id, let table, let change): add(id, table, change)
    case .tasksAdded(let id, let part):
      if takeover.holds(id) { takeover.add(part, to: id, at: now) } else { notifyScheduler(.tasksAdded(id, part)) }
    case .grouping(let isGrouping): notifyScheduler(.grouping(isGrouping))
    case .parentsSettled(let id, let count):
      if !takeover.settleParents(count, of: id) { notifyScheduler(.parentsSettled(id, count: count)) }
    case .batchClosed(let id): if !takeover.close(id) { notifyScheduler(.batchClosed(id)) }
    case .cancel(let id): cancelBatch(id, into: &effects)
    case .cancelTasks(let id, let request): if !takeover.holds(id) { notifyScheduler(.cancelTasks(id, request)) }
    case .pause(let id, let isPaused): if !takeover.pause(id, isPaused) { notifyScheduler(.pause(id, isPaused)) }
    case .change(let id, let change):
      // Another coordinator may have run this batch from a copy of the data, so this journal's intents may be
      // incomplete.
      if change.doubt != nil { intents.remove(id) }
      if !takeover.change(id, change) { notifyScheduler(.change(id, change)) }
    case .restored(let batch):
      intents.add(batch)
      takeover.add(batch)
    case .keyPaused(let key, let remaining): notifyScheduler(.keyPaused(key, remaining: remaining))
    case .keyPaced(let key, let remaining, let interval):
      notifyScheduler(.keyPaced(key, remaining: remaining, interval: interval))
    case .joined: beginTakeover(at: now, into: &effects)
    case .releaseRestoredBatches: releaseBatches(into: &effects)
    case .node(let report): updateNode(report, at: now, into: &effects)
    case .nodeLeft(let report): beginLeave(report, at: now, into: &effects)
    case .nodeUnreachable(let name): markUnreachable(name, at: now, into: &effects)
    case .nodeGone(let name): removeNode(name, into: &effects)
    case .nodeExited(let name): handleExit(of: name, into: &effects)
    case .timeoutRead(let shard, let timeout): recordTimeout(timeout, of: shard, at: now)
    case .shardsListed(let node, let inquiry, let shards):
      handleShardList(shards, retainedBy: node, inquiry, into: &effects)
    case .listingFailed(let node, let inquiry, let reason):
      scheduleInquiryRetry(node, inquiry, reason, at: now, into: &effects)
    case .read(let shard, let reading): handleRead(reading, of: shard, at: now, into: &effects)
    case .intentRecorded(let shard):
      if case .recordingIntent? = transfers[shard]?.phase { post(shard, at: now, into: &effects) }
    case .shardEvent(let shard, let event): handleEvent(event, of: shard, at: now, into: &effects)
    case .cancelCompleted(let number, let isAccepted): handleCancelResponse(number, isAccepted, at: now, into: &effects)
    case .full(let isFull):
      self.isFull = isFull
      notifyScheduler(.resultStorageFull(isSendingSuspended))
    case .held(let isHeld):
      self.isHeld = isHeld
      notifyScheduler(.resultStorageFull(isSendingSuspended))
    case .wake, .deposed: break
    }
    runScheduler(at: now, into: &effects)
    if let due = timers.takeWakeupRequest(or: schedulerWakesAt) { effects.append(.wake(at: due)) }
  }

  /// Passes a new batch to the scheduler, together with `change`, the batch's settings that are not part of its tasks.
  private mutating func add(_ id: UUIDv7, _ table: consuming TaskTable, _ change: BatchChange) {
    guard !change.isEmpty else { return notifyScheduler(.batchAdded(id, table)) }
    // No task may be sent with the old settings.
    notifyScheduler(.grouping(true))
    notifyScheduler(.batchAdded(id, table))
    notifyScheduler(.change(id, change))
    notifyScheduler(.grouping(false))
  }

  var isSendingSuspended: Bool { isFull || isHeld }

  /// The number of batches that have not ended.
  package var runningBatches: Int { scheduler.batchCount + takeover.count }

  /// Whether the journal may list non-repeatable tasks as sent that their node has not acknowledged. A later
  /// coordinator can determine whether such tasks ran only if the node keeps a `ShardHistory`.
  package var hasTasksInTransit: Bool {
    !isDeposed && transfers.values.contains { ($0.isUnsent || $0.sentAt != nil) && !$0.shard.unrepeatable.isEmpty }
  }

  /// The arrival time of the batch's oldest task that is waiting for its first attempt and never had a delay.
  package mutating func oldestWaiting(in id: UUIDv7) -> Instant? {
    takeover.holds(id) ? takeover.oldestWaiting(in: id) : scheduler.oldestWaiting(in: id)
  }

  // MARK: The scheduler

  /// Queues an input for the scheduler. `runScheduler` delivers the queued inputs in order.
  mutating func notifyScheduler(_ input: consuming Scheduler.Input) { schedulerInputs.append(input) }

  /// Delivers the queued inputs to the scheduler, including those that handling its effects adds to the queue.
  private mutating func runScheduler(at now: Instant, into effects: inout [Effect]) {
    if let due = schedulerWakesAt, due <= now {
      schedulerWakesAt = nil
      if schedulerInputs.isEmpty { schedulerInputs.append(.wake) }
    }
    var next = 0
    while next < schedulerInputs.count {
      let input = schedulerInputs[next]
      // Drop the array's reference, so that the scheduler can take ownership of a batch's task table without copying
      // it.
      schedulerInputs[next] = .wake
      next += 1
      scheduler.handle(input, at: now, into: &schedulerEffects)
      drainSchedulerEffects(at: now, into: &effects)
    }
    schedulerInputs.removeAll(keepingCapacity: true)
  }

  /// Processes the scheduler's effects, and combines consecutive results of one batch into a single `Effect.ended`.
  private mutating func drainSchedulerEffects(at now: Instant, into effects: inout [Effect]) {
    var schedulerEffects: [Scheduler.Effect] = []
    swap(&schedulerEffects, &self.schedulerEffects)
    var results: [TaskEnd] = []
    for effect in schedulerEffects {
      if case .taskEnded(let result) = effect {
        if let first = results.first, first.batch != result.batch { Self.append(&results, to: &effects) }
        if results.isEmpty { results.reserveCapacity(min(schedulerEffects.count, 256)) }
        results.append(result)
        continue
      }
      Self.append(&results, to: &effects)
      perform(effect, at: now, into: &effects)
    }
    Self.append(&results, to: &effects)
    schedulerEffects.removeAll(keepingCapacity: true)
    swap(&schedulerEffects, &self.schedulerEffects)
  }

  /// Emits the collected results as one effect, and empties the array.
  private static func append(_ results: inout [TaskEnd], to effects: inout [Effect]) {
    guard !results.isEmpty else { return }
    effects.append(.ended(results))
    results = []
  }

  /// Carries out one effect of the scheduler. `drainSchedulerEffects` handles `taskEnded` itself.
  private mutating func perform(_ effect: Scheduler.Effect, at now: Instant, into effects: inout [Effect]) {
    switch effect {
    case .taskEnded: break
    case .send(let shard): prepare(shard, into: &effects)
    case .attach(let shard, let wireID): adopt(shard, wireID, at: now, into: &effects)
    case .cancelShard(let id, _):
      cancelShard(id, into: &effects)
      abandonCancelledTasks(of: id, at: now, into: &effects)
    case .cancelTasks(let id, _, let indexes):
      cancelTasks(Cancellation(shard: id, indexes: indexes), into: &effects)
      abandonCancelledTasks(of: id, at: now, into: &effects)
    case .recall(let id, _, let indexes):
      cancelTasks(Cancellation(shard: id, indexes: indexes, returnsUnstarted: true), into: &effects)
    case .dropShard(let id):
      outages.remove(id)
      if transfers.removeValue(forKey: id) != nil { effects.append(.abortRequest(id)) }
    case .attemptFailed(let attempt):
      effects.append(.attemptFailed(attempt, reportedBy: transfers[attempt.shard]?.wireID))
    case .batchAutoPaused(let id, let cause): effects.append(.stopped(id, cause))
    case .nodeLost(let loss): effects.append(.nodeLost(loss))
    case .nodeEjected(let node): effects.append(.log(.ejected(node)))
    case .nodeImpaired(let node): effects.append(.log(.impaired(node)))
    case .programDeclined(let name): effects.append(.log(.declined(node: name)))
    case .nodeRestored(let name): effects.append(.log(.restored(node: name)))
    case .keyPaused(let pause): effects.append(.paused(pause))
    case .batchEnded(let id, let progress):
      intents.remove(id)
      effects.append(.batchEnded(id, progress))
    case .wake(let due): schedulerWakesAt = due
    case .ignored(let reason): effects.append(.log(.ignored(reason)))
    }
  }

  // MARK: Timers

  private mutating func fireTimers(at now: Instant, into effects: inout [Effect]) {
    while let timer = timers.popExpired(at: now) {
      switch timer {
      case .reattach(let shard): reattachIfDue(shard, at: now, into: &effects)
      case .outageExpires(let shard): advanceOutage(of: shard, at: now, into: &effects)
      case .cancel(let number): sendCancellation(number, into: &effects)
      case .retryInquiry(let node, let inquiry): retryInquiry(node, inquiry, into: &effects)
      case .leave(let name):
        if let due = nodes[name]?.leavesBy, due <= now { endLeave(of: name, into: &effects) }
      case .releaseBatches: releaseBatches(into: &effects)
      case .takeoverEnds: endTakeover(into: &effects)
      }
    }
  }
}
