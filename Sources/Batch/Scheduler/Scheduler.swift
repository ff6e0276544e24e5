package import Clockwork
import Messages

/// Decides which task of which batch runs on which node and when, and gives every task exactly one result.
///
/// A machine: inputs in, effects out; time is an argument, chance a seeded generator. Its rules:
/// - **Credit.** A node gets no more than its capacity, and no more than it begins soon (`StartWindow`). The next shard
///   goes to the node with most room and is about 100 ms of that node's measured work (`Scheduler+Dispatch`).
/// - **Turns.** Batches take turns weighted by priority, so that a batch of ten never waits behind a batch of a
///   million; inside a batch a higher priority is sent first (`Turn`, `LaneStream`).
/// - **Keys.** Tasks of one key go to one node by rendezvous hashing with bounded load, within their limit
///   (`Scheduler+Placement`, `Limiter`).
/// - **Ends.** A failed attempt is made again after backoff with full jitter; one that was lost is made again at once
///   if the task is repeatable or surely did not act, and else the task ends `unknown` (`Scheduler+Attempts`).
/// - **Stragglers.** At a batch's end, what takes far too long is started a second time elsewhere
///   (`Scheduler+Hedging`).
/// - **Open batches.** More tasks come while they run; they end when they are closed and empty (`Scheduler+Open`).
/// - **Quarantine.** What takes three nodes down with it is rejected (`Scheduler+Quarantine`).
///
/// Every input costs O(log n) for each task that it names: tasks are 12 bytes each, linked into lanes.
package struct Scheduler: Sendable {
  struct ShardState: Sendable {
    let batchKey: SlotKey
    let node: Int
    /// When it went on its way to its node; of one that an earlier coordinator sent, when this one took it up.
    var sentAt: Instant
    /// When an earlier coordinator sent it: from then on its node counts.
    var sentBefore: Instant?
    var entries: [Shard.Entry] = []
    /// Entries without an end.
    var remaining = 0
    /// Whether these may wait for their start.
    var isYoung = true
    /// Whether its node may have it.
    var isTransmitted = false
    /// Flows that may not have their first connection yet: they have a place for that alone.
    var starting: Set<UInt32> = []
    /// Whether tasks of it wait on its node, as far as is known, and another may come to have a place for them.
    var isWatched = false
    /// What its node was asked to hand back, until it has or says that it has begun it.
    var fetched: Set<UInt32> = []

    /// The batch's slot; somebody else's when nothing remains, for the batch may have ended.
    var batch: Int { Int(batchKey.slot) }
  }

  /// A task type that a batch or a node names, with the tags that a batch wants.
  struct TypeState: Sendable {
    let wish: NodeWish
    var references = 0
    /// Batches that have it.
    var batches = 0
    /// Whether a task needs its connection to begin, and then only now and then.
    var isFlow: Bool { wish.type == "flow" }
    /// The processes that it needs where it is a worker's.
    let worker: NarrowPlaces.Name
    /// Whether tasks may run twice whose submitters have not said so; nil until somebody asks.
    var isRepeatable: Bool?
    /// Turns of lanes without a key, which any node of the type may serve.
    let queue: Int
  }

  enum TimerKind: Sendable {
    case retry(batch: SlotKey, index: UInt32)
    case limiter(SlotKey)
    case node(SlotKey)
    case cancelling(SlotKey)
    case batch(SlotKey)
    case stragglers(SlotKey)
    case delays(SlotKey)
    case deadlines(SlotKey)
    case pause(TaskKey)
    case waiting
  }

  var random: SplitMix64
  var batches = SlotTable(vacant: BatchState.vacant)
  var batchSlots: [UUIDv7: Int] = [:]
  var batchesSeen: UInt64 = 0
  var nodes = SlotTable(vacant: NodeState.vacant)
  var nodeSlots: [String: Int] = [:]
  /// The slots of all nodes, in the order of their appearance.
  var nodeList: [Int] = []
  var types = SlotTable(vacant: TypeState(wish: NodeWish(type: ""), worker: .worker(""), queue: 0))
  var typeSlots: [NodeWish: Int] = [:]
  var shards = SlotTable(vacant: ShardState(batchKey: SlotKey(slot: 0, generation: 0), node: 0, sentAt: .zero))
  var limits = KeyLimits()
  var places = PlaceUses()
  var pauses = KeyPauses()
  var turns = Turns()
  var homes = Homes()
  var hedges = Hedges()
  var waitingElsewhere = WaitingElsewhere()
  var recalls = Recalls()
  var quarantine: Quarantine
  var timers = Timers<TimerKind>()
  /// The number of the present round of dispatch.
  var round: UInt64 = 0
  /// Something may be sent by any node now.
  var mustDispatchAll = false
  /// There is no room for results: nothing new is sent.
  var isFull = false
  /// Nodes that have more room than before.
  var touchedNodes: [Int] = []

  package init(seed: UInt64) { (random, quarantine) = (SplitMix64(seed: seed), Quarantine(seed: seed)) }

  /// Copies of stragglers that were ever sent.
  package var hedgedTotal: Int { hedges.total }

  /// Takes one input. Effects are appended in the order in which they are to be done.
  package mutating func handle(_ input: consuming Input, at now: Instant, into effects: inout [Effect]) {
    fireTimers(at: now, into: &effects)
    switch consume input {
    case .batchAdded(let id, let table): addBatch(id, table, at: now, into: &effects)
    case .tasksAdded(let id, let part): addTasks(part, to: id, at: now, into: &effects)
    case .batchClosed(let id): closeBatch(id, at: now, into: &effects)
    case .node(let report): take(report, at: now)
    case .nodeGone(let name): removeNode(name, at: now, into: &effects)
    case .transmitted(let shard): noteTransmitted(shard, at: now)
    case .held(let shard, let indexes): noteHeld(indexes, of: shard, at: now)
    case .attempts(let shard, let ends): take(ends, of: shard, at: now, into: &effects)
    case .shardEnded(let shard, let end): endShard(shard, end, at: now, into: &effects)
    case .cancel(let id): cancelBatch(id, at: now, into: &effects)
    case .pause(let id, let isPaused): pauseBatch(id, isPaused, at: now, into: &effects)
    case .change(let id, let change): changeBatch(id, change, at: now, into: &effects)
    case .keyPaused(let key, let left): pause(key, until: now + left, at: now)
    case .full(let isFull): noteRoom(isFull: isFull, at: now)
    case .wake: break
    }
    for recall in recalls.takeAll() { cancel(recall.indexes, of: recall.shard, into: &effects) }
    dispatch(at: now, into: &effects)
    hedgeStragglers(at: now, into: &effects)
    fetchWaiting(at: now, into: &effects)
    if let due = timers.wake() { effects.append(.wake(at: due)) }
    assert(invariantsHold(), "the scheduler's sums do not hold")
  }

  private mutating func addBatch(
    _ id: UUIDv7, _ table: consuming TaskTable, at now: Instant, into effects: inout [Effect]
  ) {
    guard batchSlots[id] == nil else {
      effects.append(.ignored(.knownBatch(id)))
      return
    }
    precondition(table.count <= SchedulerLimits.tasksInBatch, "a batch of \(table.count) tasks")
    let (adopted, losses, pauses) = (table.adopted, table.losses, table.pauses)
    let types = table.wishes.map { type(for: $0) }
    for type in types { use(type) }
    batchesSeen += 1
    let batch = BatchState(id: id, order: batchesSeen, addedAt: table.acceptedAt ?? now, table: table, types: types)
    let slot = Int(batches.insert(batch).slot)
    batchSlots[id] = slot
    takeLosses(losses, of: slot)
    for (key, due) in pauses { pause(key, until: batches[slot].addedAt + .milliseconds(due), at: now) }
    for shard in adopted { adopt(shard, of: slot, at: now, into: &effects) }
    batches[slot].linkAll()
    setTimers(of: slot)
    setSuspectsAside(of: slot)
    for lane in batches[slot].lanes.indices {
      countWaiting(Int(batches[slot].lanes[lane].count), in: lane, of: slot)
      place(lane, of: slot)
    }
    endIfDone(slot, at: now, into: &effects)
  }

  mutating func endIfDone(_ slot: Int, at now: Instant, into effects: inout [Effect]) {
    guard batches[slot].hasEnded else { return }
    let id = batches[slot].id
    effects.append(.batchEnded(id, progress(inSlot: slot)))
    for lane in batches[slot].lanes.indices { releaseLimiter(of: lane, in: slot, at: now) }
    for use in batches[slot].types { endUse(of: use.type) }
    batchSlots[id] = nil
    batches.remove(slot)
  }

  private mutating func noteRoom(isFull: Bool, at now: Instant) {
    let opens = self.isFull && !isFull
    self.isFull = isFull
    guard opens else { return }
    mustDispatchAll = true
    wakeHedgeSeekers(at: now)
  }

  /// The slot of a type, made on first use; the caller counts its reference.
  mutating func type(for wish: NodeWish) -> Int {
    if let slot = typeSlots[wish] { return slot }
    let queue = turns.makeQueue()
    let slot = Int(types.insert(TypeState(wish: wish, worker: .worker(wish.type), queue: queue)).slot)
    typeSlots[wish] = slot
    // Of a type without tags the nodes have told already.
    for node in nodeList where !wish.tags.isEmpty && wish.isMet(by: nodes[node].report) {
      nodes[node].types.append(slot)
      types[slot].references += 1
    }
    return slot
  }

  /// A batch has tasks of the type.
  mutating func use(_ type: Int) {
    types[type].references += 1
    types[type].batches += 1
  }

  mutating func endUse(of type: Int) {
    types[type].batches -= 1
    if types[type].batches == 0, !types[type].wish.tags.isEmpty {
      // Only batches name tags.
      for node in nodeList where nodes[node].types.contains(type) {
        nodes[node].types.removeAll { $0 == type }
        closeOwnQueue(ofNode: node, type: type)
        releaseType(type)
      }
    }
    releaseType(type)
  }

  mutating func releaseType(_ slot: Int) {
    types[slot].references -= 1
    guard types[slot].references == 0 else { return }
    turns.removeQueue(types[slot].queue)
    homes.takeHomeless(of: slot)
    typeSlots[types[slot].wish] = nil
    types.remove(slot)
  }
}
