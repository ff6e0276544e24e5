import Clockwork
import Messages

/// The scheduler's state for one running batch: its tasks, their lanes, and counts that are kept consistent with both.
///
/// Terms used below:
/// - Lane: a FIFO queue of tasks with the same target, type, priority and limit, linked through `tasks`.
/// - Repeatable: safe to run more than once. A slow repeatable task may be hedged (copied to a second node).
/// - Loss: a node went down while it had the task. A task with repeated losses is a suspect, and is queued in `losses`
///   instead of its lane.
struct BatchState: Sendable {
  /// The batch's task counts for one task type.
  struct TypeUse: Sendable {
    let type: TypeID
    /// Tasks that are queued or in backoff.
    fileprivate(set) var waiting = 0
    /// The waiting tasks that lack only a node with a free slot.
    fileprivate(set) var runnable = 0
    /// Tasks that are on a node.
    fileprivate(set) var dispatched = 0

    init(type: TypeID) { self.type = type }
  }

  let id: UUIDv7
  let addedAt: Instant
  private(set) var tasks: ChunkedArray<TaskSlot>
  /// When each task was added, in milliseconds after `addedAt`.
  private(set) var arrivals: Arrivals
  private(set) var lanes: [Lane]
  /// The type, priority and limit of lanes, stored once because many lanes share them.
  private(set) var kinds: [LaneKind]
  /// The counts for each task type that the batch uses. `LaneKind.type` is an index into this array.
  private(set) var types: [TypeUse]
  /// Whether more tasks may still be added, by clients or from a pool (a stored list of items that become tasks).
  private(set) var isOpen: Bool
  /// The number of finished tasks (parents) whose results create more tasks (children) that have not been added yet.
  /// The batch cannot end before those children are added.
  private(set) var pendingParents: Int
  /// The lookup tables for adding tasks. Nil for a closed batch until one of its results adds child tasks.
  private var laneLookup: LaneLookup?
  private(set) var counts = TaskCounts()
  /// The number of queued tasks, by the state of their lane.
  private(set) var queued = LaneTally()
  /// The running tasks that their nodes have reported as not started.
  private(set) var held = ReasonCounts()
  /// The number of retries so far.
  private(set) var retried = 0
  /// Whether any task is known to be repeatable. If none is, the batch has nothing to hedge.
  private var hasRepeatable = false

  private(set) var isPaused = false
  /// Whether sending is on hold because the batch's tasks recently could not be read from the journal.
  private var isWithheld = false
  /// The next index to cancel; nil unless the batch is cancelled.
  private var cancelCursor: Int?
  /// Running tasks that a client has asked to cancel.
  private var cancellations: [Int: TaskCancellation.Condition] = [:]
  /// By task index, the number of refunds. A refund is a failed attempt that does not count toward the task's limit,
  /// because the node was ejected (found unable to reach hosts) or could not load the task's code. Only unfinished
  /// tasks have entries.
  private var refunds: [Int: Int] = [:]
  /// Overrides from a client's changes to the running batch.
  private var changedPriority: Int8?
  private var changedLimits: [TaskKey: TaskLimit] = [:]

  /// The times at which delayed tasks, retries and deadlines are due.
  var schedule = BatchSchedule()
  /// Finds the oldest task that still waits for its first attempt.
  var oldestWaitingCursor = OldestWaitingCursor()
  /// Attempt durations and second copies, for hedging.
  var stragglers = StragglerWatch()
  var losses = LossHistory()
  /// Detects wrong credentials by counting consecutive responses that denied access. The error results of those tasks
  /// are withheld meanwhile, so that the tasks can run again.
  var denials = DenialStreak()
  /// Set if an operator chose to abandon the non-repeatable tasks that another coordinator may have run.
  var abandonment: Abandonment?
  /// The progress of `targetsOneHost`: the only host found so far, and the number of lanes examined. Nil once a second
  /// host was found.
  private var soleHost: (key: TaskKey?, lanes: Int)? = (nil, 0)

  /// Call `activate` next, but only after `table` is released. While the table is alive, any mutation would copy its
  /// tasks (copy-on-write).
  init(id: UUIDv7, addedAt: Instant, table: consuming TaskTable, types: [TypeID]) {
    self.id = id
    self.addedAt = addedAt
    self.types = types.map(TypeUse.init)
    isOpen = table.isOpen
    pendingParents = table.pendingParents
    laneLookup = table.isOpen ? LaneLookup(table, types: types) : nil
    tasks = table.slots
    arrivals = table.arrivals
    lanes = table.lanes
    kinds = table.kinds
    schedule.add(table, from: 0, later: 0)
  }

  /// The wildcard entry of `changedLimits`, which applies to every host or custom key without an entry of its own.
  static let wildcardKey = TaskKey(BatchOverride.wildcardKey.utf8)

  /// The placeholder for unused slots in the table of batches.
  static let vacant: BatchState = {
    var generator = SplitMix64(seed: 0)
    let id = UUIDv7(at: Timestamp(milliseconds: 0), using: &generator)
    return BatchState(id: id, addedAt: .zero, table: TaskTable(), types: [])
  }()

  // MARK: Reading

  var mayGrow: Bool { isOpen || pendingParents > 0 }
  var isCancelled: Bool { cancelCursor != nil }
  /// Whether sending the batch's tasks is temporarily stopped.
  var isSuspended: Bool { isPaused || isWithheld || abandonment?.isUnderWay(tasks: tasks.count) == true }
  var hasEnded: Bool { !mayGrow && counts.ended == tasks.count }
  /// Whether the only unfinished tasks are those whose results `denials` withholds.
  var hasOnlyDeniedTasksLeft: Bool {
    denials.withheldCount > 0 && !isCancelled && counts.ended + denials.withheldCount >= tasks.count
  }
  var hasChangedLimits: Bool { !changedLimits.isEmpty }
  /// Whether a task with an entry in `refunds` is queued.
  var hasQueuedRefund: Bool { refunds.keys.contains { tasks[$0].state == .queued } }

  /// Whether the batch has tasks to hedge, and the copies would not delay any queued task.
  var mayHedge: Bool {
    queued.ready == 0 && queued.parked[.connection] == 0 && !isCancelled && counts.running > 0 && hasRepeatable
  }

  func uses(_ type: TypeID) -> Bool { laneLookup?.uses(type) ?? types.contains { $0.type == type } }

  func type(of lane: LaneID) -> TypeID { types[Int(kinds[Int(lanes[lane.offset].kind)].type)].type }

  func priority(of lane: LaneID) -> Int8 { changedPriority ?? kinds[Int(lanes[lane.offset].kind)].priority }

  /// Returns the properties that decide where and when a lane's tasks may be sent. This is inlined, like `firstTask`,
  /// because calling a method on an element of a table would copy the whole batch.
  @inline(__always)
  func profile(of id: LaneID) -> LaneProfile {
    let lane = lanes[id.offset]
    let kind = kinds[Int(lane.kind)]
    // Read all fields before the first call, because the compiler would otherwise keep a copy of the batch across that
    // call.
    let type = types[Int(kind.type)].type
    let changedLimits = changedLimits
    var limit = kind.limit
    if !changedLimits.isEmpty, let subject = lane.target.effectiveKey {
      limit = changedLimits[subject] ?? changedLimits[Self.wildcardKey] ?? limit
    }
    return LaneProfile(type: type, target: lane.target, port: lane.port, limit: limit == TaskLimit() ? nil : limit)
  }

  /// Returns the index of the next task to send from a lane; nil if the lane is empty.
  @inline(__always)
  func firstTask(in lane: LaneID) -> Int? {
    guard lanes[lane.offset].count > 0 else { return nil }
    var index = Int(lanes[lane.offset].head)
    // Skip tasks that ended while they were queued, because `unlink` leaves them in the list.
    while tasks[index].state != .queued { index = Int(tasks[index].link) }
    return index
  }

  func cancellation(of index: Int) -> TaskCancellation.Condition? { cancellations.isEmpty ? nil : cancellations[index] }

  func isSuspect(_ index: Int) -> Bool { tasks[index].hasLosses && losses.isSuspect(index) }

  /// Converts milliseconds after `addedAt` to an instant.
  func instant(_ milliseconds: Int64) -> Instant { addedAt + .milliseconds(milliseconds) }

  /// Returns the time since `addedAt`, in milliseconds.
  func age(at now: Instant) -> Int64 { max(0, (now - addedAt).inNanoseconds) / 1_000_000 }

  /// Whether the batch's tasks request at most one host. Each lane is examined only once over all calls.
  mutating func targetsOneHost() -> Bool {
    guard var (key, next) = soleHost.take() else { return false }
    for host in lanes[next...].lazy.compactMap(\.target.host) {
      // The first host always passes, because `key` is still nil. Any later host must equal it.
      guard key ?? host == host else { return false }
      key = host
    }
    next = lanes.count
    soleHost = (key, next)
    return true
  }

  // MARK: Adding tasks

  /// Marks a task as running in a shard that an earlier coordinator sent. Call this only before `activate`.
  ///
  /// - Returns: false for a task that has a result, or runs in another shard.
  mutating func adopt(_ index: Int, in shard: ShardID, typeIsRepeatable: Bool) -> Bool {
    guard tasks[index].state == .queued || tasks[index].state == .backoff else {
      // The task is in two shards, so it was already hedged.
      if tasks[index].state == .running { tasks[index].wasHedged = true }
      return false
    }
    tasks[index].inheritRepeatability(typeIsRepeatable: typeIsRepeatable)
    tasks[index].state = .running
    tasks[index].assign(to: shard, .sent)
    return true
  }

  /// Counts the tasks, and links the queued ones into their lanes, except suspects.
  mutating func activate() {
    for index in tasks.indices {
      let task = tasks[index]
      count(task)
      guard task.state == .queued else { continue }
      if isSuspect(index) { losses.enqueue(index) } else { link(index, atFront: false) }
    }
  }

  /// Adds tasks. The caller must link the queued ones into their lanes.
  ///
  /// - Parameter partTypes: the type IDs of `newTasks.constraints`, in the same order.
  mutating func append(_ newTasks: borrowing TaskTable, types partTypes: [TypeID], at now: Instant) {
    var laneLookup = laneLookup.take() ?? LaneLookup(types: types.map(\.type))
    let typeNumbers = partTypes.map { laneLookup.number(of: $0, in: &types) }
    let kindNumbers = newTasks.kinds.map {
      laneLookup.number(
        of: LaneKind(type: typeNumbers[Int($0.type)], priority: $0.priority, limit: $0.limit), in: &kinds)
    }
    let laneIDs = newTasks.lanes.map {
      laneLookup.lane(Lane.Identity(target: $0.target, port: $0.port, kind: kindNumbers[Int($0.kind)]), in: &lanes)
    }
    self.laneLookup = laneLookup
    let age = age(at: newTasks.acceptedAt ?? now)
    arrivals.add(from: tasks.count, at: age)
    schedule.add(newTasks, from: tasks.count, later: age)
    for task in newTasks.slots {
      let task = task.moved(to: laneIDs[task.lane.offset], later: age)
      tasks.append(task)
      count(task)
    }
  }

  /// Adds a new task to the counts.
  private mutating func count(_ task: TaskSlot) {
    counts.add(task.state)
    hasRepeatable = hasRepeatable || task.isRepeatable
    countByType(1, task.state, in: task.lane)
  }

  private mutating func countByType(_ number: Int, _ state: TaskState, in lane: LaneID) {
    guard !state.hasEnded else { return }
    let type = Int(kinds[Int(lanes[lane.offset].kind)].type)
    if state == .running { types[type].dispatched += number } else { types[type].waiting += number }
  }

  /// Updates the counts after tasks were added to a lane, or removed if `number` is negative.
  private mutating func countLinked(_ number: Int, in offset: Int) {
    let lane = lanes[offset]
    queued.add(number, in: lane.state)
    countRunnable(in: lane, from: Int(lane.count) - number, to: Int(lane.count))
  }

  /// Updates the type's `runnable` count after the number of tasks in a lane changed from `before` to `after`.
  private mutating func countRunnable(in lane: Lane, from before: Int, to after: Int) {
    guard lane.isRunnable else { return }
    let kind = kinds[Int(lane.kind)]
    types[Int(kind.type)].runnable += kind.runnable(of: after) - kind.runnable(of: before)
  }

  // MARK: Task states

  /// Changes a task's state and updates the counts. No other function changes the state of a task once it has been
  /// counted.
  mutating func move(_ index: Int, to state: TaskState) {
    let task = tasks[index]
    if task.state == .running, let reason = task.stage.holdReason { held[reason] -= 1 }
    tasks[index].state = state
    if !cancellations.isEmpty { cancellations[index] = nil }
    if state.hasEnded, !refunds.isEmpty { refunds[index] = nil }
    counts.add(task.state, -1)
    counts.add(state)
    countByType(-1, task.state, in: task.lane)
    countByType(1, state, in: task.lane)
    guard task.hasLosses, state.hasEnded else { return }
    tasks[index].hasLosses = false
    losses.forget(index)
  }

  /// Marks a task as running, and returns its entry for the shard. The task must not be queued in a lane.
  mutating func start(_ index: Int, in shard: ShardID, _ stage: Stage, typeIsRepeatable: Bool) -> Shard.Entry {
    move(index, to: .running)
    var task = tasks[index]
    // The set of nodes that support the type, and so the type's repeatability, may have changed since the last attempt.
    task.inheritRepeatability(typeIsRepeatable: typeIsRepeatable)
    task.assign(to: shard, stage)
    tasks[index] = task
    hasRepeatable = hasRepeatable || task.isRepeatable
    return Shard.Entry(index: UInt32(index), attempt: task.attempts + 1, isRepeatable: task.isRepeatable)
  }

  /// Records a running task's progress on its node: sent, held (waiting there for some reason), or started.
  mutating func setStage(_ stage: Stage, of index: Int) {
    if let reason = tasks[index].stage.holdReason { held[reason] -= 1 }
    if let reason = stage.holdReason { held[reason] += 1 }
    tasks[index].stage = stage
    if stage == .started, cancellation(of: index) == .ifQueued { cancellations[index] = nil }
  }

  /// Makes a task wait until `due` before it is retried.
  mutating func backOff(_ index: Int, until due: Instant) {
    move(index, to: .backoff)
    // Round up to a full millisecond.
    let milliseconds = ((due - addedAt).inNanoseconds + 999_999) / 1_000_000
    tasks[index].waitsUntil = milliseconds
    tasks[index].hasFailed = true
    schedule[.retry].insert(DueRanges.Part(due: milliseconds, first: UInt32(index), end: UInt32(index + 1)))
  }

  /// Puts a task in backoff without a timer, while its result is withheld (see `denials`).
  mutating func withhold(_ index: Int) {
    move(index, to: .backoff)
    tasks[index].waitsUntil = .max
    tasks[index].hasFailed = true
  }

  mutating func countAttempt(of index: Int, _ count: Int = 1) { tasks[index].attempts &+= UInt16(count) }
  mutating func countRetry() { retried += 1 }
  /// Records that the task may have had side effects.
  mutating func markActed(_ index: Int) { tasks[index].mayHaveActed = true }
  mutating func forbidHedging(_ index: Int) { tasks[index].forbidsHedging = true }
  /// Records that the task expired or was canceled while on a node, so that it is not sent again.
  mutating func markOverdue(_ index: Int) { tasks[index].isOverdue = true }
  mutating func allowHedgingAgain(of index: Int) { tasks[index].wasHedged = false }

  /// Records that a failed attempt is not counted.
  ///
  /// - Returns: false if the task has already had `limit` such refunds.
  mutating func claimRefund(for index: Int, upTo limit: Int) -> Bool {
    guard refunds[index] ?? 0 < limit else { return false }
    refunds[index, default: 0] += 1
    return true
  }

  mutating func setCancellation(_ condition: TaskCancellation.Condition, of index: Int) {
    cancellations[index] = condition
  }

  /// Records that a node went down while it had the task.
  mutating func recordLoss(of index: Int, _ loss: NodeLoss, survivedSeconds: UInt32, trialSize: Int?) {
    tasks[index].hasLosses = true
    losses.record(index, loss, survivedSeconds: survivedSeconds, trialSize: trialSize)
  }

  /// Removes the losses of a node process that turned out to be alive.
  ///
  /// - Returns: the tasks that had such a loss, in ascending order.
  mutating func retractLosses(of node: String, _ process: ProcessTag) -> [Int] {
    let affected = losses.retract(node, process)
    for index in affected where losses[index] == nil { tasks[index].hasLosses = false }
    return affected
  }

  /// Records that a second copy of a slow task was sent in `shard`.
  mutating func addCopy(of index: Int, in shard: ShardID) {
    tasks[index].isHedged = true
    tasks[index].wasHedged = true
    stragglers.addCopy(of: index, in: shard)
  }

  /// Removes a hedged task's copy in `shard`, which leaves the other copy as the task's only attempt.
  mutating func dropCopy(of index: Int, in shard: ShardID) {
    guard let second = stragglers.removeCopy(of: index) else { preconditionFailure("task \(index) has no copy") }
    tasks[index].isHedged = false
    if tasks[index].shardSlot == shard.slot { tasks[index].assign(to: second, .started) }
  }

  // MARK: Lanes

  /// Adds a task to its lane.
  ///
  /// - Parameter atFront: true for a task that was sent before, and so is older than the others.
  mutating func link(_ index: Int, atFront: Bool) {
    let lane = tasks[index].lane.offset
    if lanes[lane].count == 0 {
      tasks[index].link = TaskSlot.none
      lanes[lane].head = UInt32(index)
      lanes[lane].tail = UInt32(index)
    } else if atFront {
      tasks[index].link = lanes[lane].head
      lanes[lane].head = UInt32(index)
    } else {
      tasks[index].link = TaskSlot.none
      tasks[Int(lanes[lane].tail)].link = UInt32(index)
      lanes[lane].tail = UInt32(index)
    }
    lanes[lane].count += 1
    countLinked(1, in: lane)
  }

  /// Removes a queued task from its lane. Call this after the task has moved to a terminal state.
  mutating func unlink(_ index: Int) {
    let lane = tasks[index].lane.offset
    lanes[lane].count -= 1
    countLinked(-1, in: lane)
    if let first = firstTask(in: LaneID(lane)) { lanes[lane].head = UInt32(first) }
  }

  /// Marks the first tasks of a lane as running.
  mutating func start(
    _ number: Int, from lane: LaneID, in shard: ShardID, _ stage: Stage, typeIsRepeatable: Bool,
    into entries: inout [Shard.Entry]
  ) {
    var next = lanes[lane.offset].head
    var remaining = number
    while remaining > 0 {
      let index = Int(next)
      let task = tasks[Int(next)]
      next = task.link
      guard task.state == .queued else { continue }
      entries.append(start(index, in: shard, stage, typeIsRepeatable: typeIsRepeatable))
      remaining -= 1
    }
    lanes[lane.offset].head = next
    lanes[lane.offset].count -= UInt32(number)
    countLinked(-number, in: lane.offset)
  }

  /// Changes a lane's state, and moves its tasks to the counts for the new state.
  ///
  /// - Parameter pauseEnd: when the pause ends, if the lane waits for a `Retry-After`.
  mutating func setState(_ state: Lane.State, of id: LaneID, pauseEnd: Instant? = nil) {
    let lane = lanes[id.offset]
    // A parked lane waits for something other than a free slot, here for a `Retry-After`.
    if lane.state == .parked(.backoff) { schedule.laneResumed() }
    if state == .parked(.backoff), let pauseEnd { schedule.lanePaused(until: pauseEnd) }
    queued.add(-Int(lane.count), in: lane.state)
    queued.add(Int(lane.count), in: state)
    countRunnable(in: lane, from: Int(lane.count), to: 0)
    lanes[id.offset].state = state
    if state == .parked(.connection) { lanes[id.offset].wasLimited = profile(of: id).limit != nil }
    countRunnable(in: lanes[id.offset], from: 0, to: Int(lane.count))
  }

  // MARK: Controls

  mutating func close() {
    isOpen = false
    laneLookup = nil
  }
  mutating func countParents(_ count: Int) { pendingParents += count }
  mutating func setPaused(_ isPaused: Bool) { self.isPaused = isPaused }
  mutating func setWithheld(_ isWithheld: Bool) { self.isWithheld = isWithheld }
  mutating func setPriority(_ priority: Int8) { changedPriority = priority }
  mutating func setLimits(_ limits: [TaskKey: TaskLimit]) { changedLimits.merge(limits) { $1 } }

  /// Empties all lanes. The waiting tasks end later, in slices.
  mutating func cancel() {
    close()
    cancelCursor = 0
    queued = LaneTally()
    for lane in lanes.indices {
      lanes[lane].count = 0
      lanes[lane].state = .idle
    }
    for type in types.indices { types[type].runnable = 0 }
    losses.clearQueue()
  }

  /// Returns the indexes of the next tasks to cancel, and advances `cancelCursor` past them.
  mutating func nextCancelSlice() -> Range<Int> {
    let first = cancelCursor ?? tasks.count
    let end = min(first + SchedulerLimits.cancelSlice, tasks.count)
    cancelCursor = end
    return first..<end
  }
}
