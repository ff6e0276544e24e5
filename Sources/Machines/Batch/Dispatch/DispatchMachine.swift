package import Clockwork

/// Decides what happens between a coordinator, its journal and its nodes, around the `Scheduler`, which decides what
/// goes where. A machine: inputs in, effects out. The order of its effects is its promise:
/// - What must not run twice goes out only when it is durable that it does; what surely came nowhere is taken back.
/// - An exchange that breaks is taken up again within the grace period. Until then the node gets nothing new, and
///   nothing of the shard runs elsewhere, except its repeatable tasks once gossip declares the node dead.
/// - Of what an earlier coordinator began, nothing is sent before the nodes have said what they hold of it.
package struct DispatchMachine: Sendable {
  struct KnownNode: Sendable {
    /// What it was last said to be.
    var report: NodeReport
    /// Its shards whose exchange broke and is being taken up again.
    var detached: Set<ShardID> = []
    /// It has left the cluster, and has so long to end what it runs.
    var leavesBy: Instant?
    /// Gossip has declared it dead, and shards wait for its return.
    var isUnreachable = false
  }

  enum TimerKind: Sendable {
    case takeUp(ShardID)
    case graceEnds(ShardID)
    case cancel(Int)
    case ask(String, inquiry: Int)
    case leave(String)
    /// Batches of an earlier coordinator have waited long enough for what nodes say.
    case giveOut
    /// Nodes that have not come back by now have forgotten what they held.
    case forgetUnseen
  }

  package internal(set) var scheduler: Scheduler
  var nodes: [String: KnownNode] = [:]
  var ways: [ShardID: ShardWay] = [:]
  private(set) var intents = InheritedIntents()
  var abandoned = AbandonedShards()
  /// How long non-repeatable tasks wait for an unreachable node.
  package var grace = DispatchLimits.defaultGrace
  var cancellations: [Int: Cancellation] = [:]
  var lastCancellation = 0
  package internal(set) var takeover = Takeover()
  /// Nodes that are in the cluster now, as far as it knows; nil while it has heard of none. The shell keeps it true
  /// while `takeover` holds batches.
  package var expectedNodes: [String]? = []
  /// There is no room for results.
  private var isFull = false
  private var isHeld = false
  private var isDeposed = false
  var timers = Timers<TimerKind>()
  /// For the scheduler, in their order, and what it asked for in the latest one.
  private var inputs: [Scheduler.Input] = []
  private var asked: [Scheduler.Effect] = []
  private var schedulerWakesAt: Instant?

  package init(seed: UInt64, ejectsNodes: Bool = true, suspendsNodes: Bool = true) {
    scheduler = Scheduler(seed: seed, ejectsNodes: ejectsNodes, suspendsNodes: suspendsNodes)
  }

  /// Takes one input. Effects are appended in the order in which they are to be done.
  package mutating func handle(_ input: consuming Input, at now: Instant, into effects: inout [Effect]) {
    if case .deposed = input { isDeposed = true }
    guard !isDeposed else { return }
    fireTimers(at: now, into: &effects)
    // What comes now is held against what the scheduler knows.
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
    // Nothing is to go out on the terms that were changed.
    tell(.full(true))
    tell(.batchAdded(id, table))
    tell(.change(id, change))
    tell(.full(sendsNothing))
  }

  var sendsNothing: Bool { isFull || isHeld }

  /// The `MessageVersion` of a node.
  package func version(of node: String) -> Int { nodes[node]?.report.version ?? 1 }

  /// Batches that have not ended.
  package var runningBatches: Int { scheduler.batchCount + takeover.count }

  /// Whether the journal may list non-repeatable tasks as sent that their node has not acknowledged. A successor can
  /// tell whether they ran only if the node keeps a `ShardHistory`.
  package var hasTasksInTransit: Bool {
    !isDeposed && ways.values.contains { ($0.isUnsent || $0.sentAt != nil) && !$0.shard.unrepeatable.isEmpty }
  }

  /// When the batch's oldest task arrived that waits for its first attempt and never had a delay.
  package mutating func oldestWaiting(in id: UUIDv7) -> Instant? {
    takeover.holds(id) ? takeover.oldestWaiting(in: id) : scheduler.oldestWaiting(in: id)
  }

  // MARK: The scheduler

  /// Tells the scheduler something, behind what it was told before.
  mutating func tell(_ input: consuming Scheduler.Input) { inputs.append(input) }

  private mutating func runScheduler(at now: Instant, into effects: inout [Effect]) {
    if let due = schedulerWakesAt, due <= now {
      schedulerWakesAt = nil
      if inputs.isEmpty { inputs.append(.wake) }
    }
    var next = 0
    while next < inputs.count {
      let input = inputs[next]
      // Held here alone, so that the scheduler takes a batch's table over instead of copying it.
      inputs[next] = .wake
      next += 1
      scheduler.handle(input, at: now, into: &asked)
      takeAsked(at: now, into: &effects)
    }
    inputs.removeAll(keepingCapacity: true)
  }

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
