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
    case takeUp(ShardID)
    case graceEnds(ShardID)
    /// Resend the cancellation with this number.
    case cancel(Int)
    /// Ask the node again for its list of shards.
    case ask(String, inquiry: Int)
    /// The node's `leavesBy` deadline has passed.
    case leave(String)
    /// Restored batches have waited long enough for the nodes to list their shards.
    case giveOut
    /// The takeover ends, because nodes that have not come back by this time have discarded their shards.
    case forgetUnseen
  }

  package internal(set) var scheduler: Scheduler
  var nodes: [String: KnownNode] = [:]
  /// The state of each shard in flight.
  var ways: [ShardID: ShardWay] = [:]
  private(set) var intents = InheritedIntents()
  var abandoned = AbandonedShards()
  /// How long non-repeatable tasks wait for an unreachable node.
  package var grace = DispatchLimits.defaultGrace
  /// Pending cancellation requests to nodes, by number.
  var cancellations: [Int: Cancellation] = [:]
  var lastCancellation = 0
  package internal(set) var takeover = Takeover()
  /// The nodes known to be in the cluster, or nil if none has been discovered yet. The caller keeps this up to date
  /// while `takeover` holds batches.
  package var expectedNodes: [String]? = []
  /// Whether the coordinator is out of capacity for results.
  private var isFull = false
  /// Whether sending is suspended until earlier coordinator processes are locked out of the nodes.
  private var isHeld = false
  /// Whether another coordinator has taken over.
  private var isDeposed = false
  var timers = Timers<TimerKind>()
  /// Inputs queued for the scheduler, in order.
  private var inputs: [Scheduler.Input] = []
  /// A reused buffer for the effects of the scheduler's latest input.
  private var asked: [Scheduler.Effect] = []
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
    if !inputs.isEmpty { runScheduler(at: now, into: &effects) }
    switch consume input {
    case .batchAdded(let id, let table, let change): add(id, table, change)
    case .tasksAdded(let id, let part):
      if takeover.holds(id) { takeover.add(part, to: id, at: now) } else { tell(.tasksAdded(id, part)) }
    case .parentsSettled(let id, let count):
      if !takeover.settleParents(count, of: id) { tell(.parentsSettled(id, count: count)) }
    case .batchClosed(let id): if !takeover.close(id) { tell(.batchClosed(id)) }
    case .cancel(let id): cancelBatch(id, into: &effects)
    case .cancelTasks(let id, let request): if !takeover.holds(id) { tell(.cancelTasks(id, request)) }
    case .pause(let id, let isPaused): if !takeover.pause(id, isPaused) { tell(.pause(id, isPaused)) }
    case .change(let id, let change):
      if change.doubt != nil { intents.remove(id) }
      if !takeover.change(id, change) { tell(.change(id, change)) }
    case .restored(let batch):
      intents.add(batch)
      takeover.add(batch)
    case .keyPaused(let key, let left): tell(.keyPaused(key, left: left))
    case .keyPaced(let key, let left, let interval): tell(.keyPaced(key, left: left, interval: interval))
    case .joined: beginTakeover(at: now, into: &effects)
    case .giveOut: giveOut(into: &effects)
    case .node(let report): see(report, at: now, into: &effects)
    case .nodeLeft(let report): letLeave(report, at: now, into: &effects)
    case .nodeUnreachable(let name): markUnreachable(name, at: now, into: &effects)
    case .nodeGone(let name): forget(name, into: &effects)
    case .kept(let node, let inquiry, let shards): take(shards, keptBy: node, inquiry, into: &effects)
    case .notAsked(let node, let inquiry, let why): askLater(node, inquiry, why, at: now, into: &effects)
    case .read(let shard, let reading): take(reading, of: shard, at: now, into: &effects)
    case .intended(let shard): if case .intending? = ways[shard]?.phase { post(shard, at: now, into: &effects) }
    case .heard(let shard, let news): hear(news, of: shard, at: now, into: &effects)
    case .cancelAnswered(let number, let isTaken): cancelAnswered(number, isTaken, at: now, into: &effects)
    case .full(let isFull):
      self.isFull = isFull
      tell(.full(sendsNothing))
    case .held(let isHeld):
      self.isHeld = isHeld
      tell(.full(sendsNothing))
    case .wake, .deposed: break
    }
    runScheduler(at: now, into: &effects)
    if let due = timers.takeWakeupRequest(or: schedulerWakesAt) { effects.append(.wake(at: due)) }
  }

  private mutating func add(_ id: UUIDv7, _ table: consuming TaskTable, _ change: BatchChange) {
    guard !change.isEmpty else { return tell(.batchAdded(id, table)) }
    // Suspend sending until the change is applied, so that no task is sent with the old settings.
    tell(.full(true))
    tell(.batchAdded(id, table))
    tell(.change(id, change))
    tell(.full(sendsNothing))
  }

  var sendsNothing: Bool { isFull || isHeld }

  /// The `MessageVersion` of a node.
  package func version(of node: String) -> Int { nodes[node]?.report.version ?? 1 }

  /// The number of batches that have not ended.
  package var runningBatches: Int { scheduler.batchCount + takeover.count }

  /// Whether the journal may list non-repeatable tasks as sent that their node has not acknowledged. A later
  /// coordinator can determine whether such tasks ran only if the node keeps a `ShardHistory`.
  package var hasTasksInTransit: Bool {
    !isDeposed && ways.values.contains { ($0.isUnsent || $0.sentAt != nil) && !$0.shard.unrepeatable.isEmpty }
  }

  /// The arrival time of the batch's oldest task that is waiting for its first attempt and never had a delay.
  package mutating func oldestWaiting(in id: UUIDv7) -> Instant? {
    takeover.holds(id) ? takeover.oldestWaiting(in: id) : scheduler.oldestWaiting(in: id)
  }

  // MARK: The scheduler

  /// Queues an input for the scheduler. `runScheduler` delivers the queued inputs in order.
  mutating func tell(_ input: consuming Scheduler.Input) { inputs.append(input) }

  private mutating func runScheduler(at now: Instant, into effects: inout [Effect]) {
    if let due = schedulerWakesAt, due <= now {
      schedulerWakesAt = nil
      if inputs.isEmpty { inputs.append(.wake) }
    }
    var next = 0
    while next < inputs.count {
      let input = inputs[next]
      // Drop the array's reference, so that the scheduler can take ownership of a batch's task table without copying
      // it.
      inputs[next] = .wake
      next += 1
      scheduler.handle(input, at: now, into: &asked)
      takeAsked(at: now, into: &effects)
    }
    inputs.removeAll(keepingCapacity: true)
  }

  /// Processes the scheduler's effects, and combines consecutive results of one batch into a single `Effect.ended`.
  private mutating func takeAsked(at now: Instant, into effects: inout [Effect]) {
    var asked: [Scheduler.Effect] = []
    swap(&asked, &self.asked)
    var ends: [TaskEnd] = []
    for effect in asked {
      if case .taskEnded(let end) = effect {
        if let first = ends.first, first.batch != end.batch { Self.append(&ends, to: &effects) }
        if ends.isEmpty { ends.reserveCapacity(min(asked.count, 256)) }
        ends.append(end)
        continue
      }
      Self.append(&ends, to: &effects)
      perform(effect, at: now, into: &effects)
    }
    Self.append(&ends, to: &effects)
    asked.removeAll(keepingCapacity: true)
    swap(&asked, &self.asked)
  }

  private static func append(_ ends: inout [TaskEnd], to effects: inout [Effect]) {
    guard !ends.isEmpty else { return }
    effects.append(.ended(ends))
    ends = []
  }

  private mutating func perform(_ effect: Scheduler.Effect, at now: Instant, into effects: inout [Effect]) {
    switch effect {
    case .taskEnded: break
    case .send(let shard): prepare(shard, into: &effects)
    case .attach(let shard, let wireID): adopt(shard, wireID, into: &effects)
    case .cancelShard(let id, _): cancelShard(id, into: &effects)
    case .cancelTasks(let id, _, let indexes): begin(Cancellation(shard: id, indexes: indexes), into: &effects)
    case .recall(let id, _, let indexes):
      begin(Cancellation(shard: id, indexes: indexes, handsBack: true), into: &effects)
    case .dropShard(let id): if ways.removeValue(forKey: id) != nil { effects.append(.breakOff(id)) }
    case .attemptFailed(let attempt): effects.append(.attemptFailed(attempt, toldBy: ways[attempt.shard]?.wireID))
    case .stopped(let id, let reason): effects.append(.stopped(id, reason: reason))
    case .nodeLost(let loss): effects.append(.nodeLost(loss))
    case .nodeEjected(let node): effects.append(.tell(.ejected(node)))
    case .nodeImpaired(let node): effects.append(.tell(.impaired(node)))
    case .nodeRestored(let name): effects.append(.tell(.restored(node: name)))
    case .paused(let pause): effects.append(.paused(pause))
    case .batchEnded(let id, let progress):
      intents.remove(id)
      effects.append(.batchEnded(id, progress))
    case .wake(let due): schedulerWakesAt = due
    case .ignored(let why): effects.append(.tell(.ignored(why)))
    }
  }

  // MARK: Timers

  private mutating func fireTimers(at now: Instant, into effects: inout [Effect]) {
    while let timer = timers.popExpired(at: now) {
      switch timer {
      case .takeUp(let shard): takeUp(shard, at: now, into: &effects)
      case .graceEnds(let shard): endGrace(of: shard, at: now, into: &effects)
      case .cancel(let number): ask(number, into: &effects)
      case .ask(let node, let inquiry): askAgain(node, inquiry, into: &effects)
      case .leave(let name):
        if let due = nodes[name]?.leavesBy, due <= now { endLeave(of: name, into: &effects) }
      case .giveOut: giveOut(into: &effects)
      case .forgetUnseen: forgetUnseen(at: now, into: &effects)
      }
    }
  }
}
