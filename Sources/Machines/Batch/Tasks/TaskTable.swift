package import Clockwork
package import Messages

/// What the scheduler must know of a batch's tasks: 12 bytes a task, and one lane for each set of tasks that differ
/// only in their arguments, at 40 bytes and up to 11 more by which it is found again.
package struct TaskTable: Sendable {
  private(set) var slots = Pieces<TaskSlot>()
  private(set) var lanes: [Lane] = []
  private(set) var kinds: [LaneKind] = []
  /// Where tasks may run, by the table's own number.
  private(set) var constraints: [NodeConstraint] = []
  /// Tasks that wait in backoff for a first moment, or for one that their target has named, and those with a deadline.
  private(set) var delays = DueRanges()
  private(set) var deadlines = DueRanges()
  private(set) var arrivals = Arrivals()
  /// By `start_at`, in milliseconds since 1970, until `anchor` turns them into delays.
  private var startTimes = DueRanges()
  /// When the `Retry-After` of each key ends.
  private(set) var pauses: [TaskKey: Int64] = [:]
  /// When the intervals of slow rates end that an earlier coordinator charged.
  var paces: [(key: TaskKey, due: Int64, interval: Duration)] = []

  private var constraintNumbers: [NodeConstraint: UInt32] = [:]
  private(set) var kindNumbers: [LaneKind: UInt32] = [:]
  private(set) var laneIndex = NumberIndex()
  private var latestKind: UInt32?
  private var latestLane: UInt32?

  /// When the batch was accepted, where that is not the moment at which the scheduler gets it.
  package var acceptedAt: Instant?

  /// Whether more tasks may come: such a batch does not end with its last task.
  package var isOpen = false

  /// Results of an earlier coordinator whose additions are not tasks yet. The batch does not end before they are.
  package var pendingParents = 0

  /// Shards of the batch that nodes may hold still: a coordinator before this one sent them.
  package var adopted: [AdoptedShard] = []

  /// Nodes that went down under tasks of the batch while coordinators before this one ran it.
  package var losses: [NodeLossReport] = []

  package init() {}

  /// Where the tasks stand.
  package var counts: TaskCounts {
    var counts = TaskCounts()
    for index in slots.indices { counts.add(slots[index].state) }
    return counts
  }

  /// In milliseconds after the batch's acceptance.
  var firstQueuedArrival: Int64? { slots.indices.first { slots[$0].awaitsFirstAttempt }.map { arrivals[$0] } }

  package func attempts(of index: Int) -> Int { Int(slots[index].attempts) }

  package var count: Int { slots.count }
  /// What a batch may have at most.
  package static let countLimit = SchedulerLimits.tasksInBatch

  /// Adds the task of the next index. `attempts` is taken into its limits.
  ///
  /// - Parameter followsType: whether its type says if it is repeatable, once a node has it.
  package mutating func append(
    _ traits: TaskTraits, attempts: Int = 1, repeatable: Bool, followsType: Bool = false
  ) {
    let kind = number(
      of: LaneKind(
        type: number(of: traits.constraint), priority: traits.priority, limit: traits.limit))
    let index = slots.count
    slots.append(
      TaskSlot(
        lane: LaneID(lane(Lane.Identity(target: traits.target, port: traits.host?.port ?? 0, kind: kind))),
        attemptsAllowed: UInt16(min(SchedulerLimits.attempts, max(1, attempts))), isRepeatable: repeatable,
        followsType: followsType))
    if traits.delay > 0 { delay(index, until: Int64(traits.delay)) }
    if traits.deadline > 0 { deadlines.append(index, due: Int64(traits.deadline)) }
    if let time = traits.startAt { startTimes.append(index, due: time.milliseconds) }
  }

  /// Makes tasks wait until shortly before their `start_at`. Their node waits out the rest, by its own clock.
  ///
  /// - Parameter origin: the time from which the table's delays count.
  package mutating func anchor(at origin: Timestamp) {
    for part in exchange(&startTimes, with: DueRanges()).parts {
      let due = Int64((origin.duration(to: Timestamp(milliseconds: part.due)) - StartTime.leadTime).inMilliseconds)
      for index in Int(part.first)..<Int(part.end) where due > 0 {
        let state = slots[index].state
        if state == .queued || state == .backoff && slots[index].waitsUntil < due { delay(index, until: due) }
      }
    }
  }

  package mutating func append(
    type: String, key: TaskKey? = nil, limit: TaskLimit? = nil, attempts: Int = 1, repeatable: Bool, priority: Int = 0
  ) {
    append(
      TaskTraits(NodeConstraint(type: type), priority: priority, key: key, limit: limit), attempts: attempts,
      repeatable: repeatable)
  }

  private mutating func delay(_ index: Int, until due: Int64) {
    slots[index].state = .backoff
    slots[index].waitsUntil = due
    delays.append(index, due: due)
  }

  /// Tasks from this one on came so much later than the batch.
  package mutating func acceptLater(from index: Int, by milliseconds: Int64) {
    arrivals.add(from: index, at: milliseconds)
    delays.delay(from: index, by: milliseconds)
    deadlines.delay(from: index, by: milliseconds)
    for part in delays.parts.reversed() {
      guard part.first >= index else { return }
      for index in part.first..<part.end { slots[Int(index)].waitsUntil = part.due }
    }
  }

  /// The targets of these tasks wanted to be left alone until so many milliseconds after the batch's acceptance: they
  /// wait for that, and so do others with their keys.
  package mutating func pause(_ dues: [UInt32: Int64]) {
    for (index, due) in dues.sorted(by: { $0.key < $1.key }) where Int(index) < slots.count {
      if let key = target(of: Int(index)).key { pauses[key] = max(due, pauses[key] ?? 0) }
      if slots[Int(index)].state == .queued { delay(Int(index), until: due) }
    }
  }

  func target(of index: Int) -> TaskTarget { lanes[slots[index].lane.offset].target }

  /// Takes a task's state over as it was kept: queued, or one of the four ends.
  package mutating func restore(_ index: Int, as state: TaskState, attempts: UInt16) {
    precondition(state == .queued || state.hasEnded, "no task is kept as \(state)")
    slots[index].state = state
    slots[index].attempts = attempts
  }

  /// A coordinator before this one may have sent it.
  package mutating func markMayHaveActed(_ index: Int) { slots[index].mayHaveActed = true }

  mutating func forbidHedging(_ index: Int) { slots[index].forbidsHedging = true }

  /// Whether it is repeatable, or may be so by its type.
  func mayRepeat(_ index: Int) -> Bool { slots[index].isRepeatable || slots[index].followsType }

  /// Takes the last tasks away, down to so many.
  package mutating func shorten(to count: Int) {
    slots.shorten(to: count)
    delays.shorten(to: count)
    deadlines.shorten(to: count)
    startTimes.shorten(to: count)
  }

  private mutating func number(of constraint: NodeConstraint) -> UInt32 {
    if let latestKind, case let number = kinds[Int(latestKind)].type, constraints[Int(number)] == constraint {
      return number
    }
    if let number = constraintNumbers[constraint] { return number }
    let number = UInt32(constraints.count)
    constraints.append(constraint)
    constraintNumbers[constraint] = number
    return number
  }

  private mutating func number(of kind: LaneKind) -> UInt32 {
    if let latestKind, kinds[Int(latestKind)] == kind { return latestKind }
    let number = kindNumbers[kind] ?? UInt32(kinds.count)
    if number == kinds.count {
      kinds.append(kind)
      kindNumbers[kind] = number
    }
    latestKind = number
    return number
  }

  private mutating func lane(_ identity: Lane.Identity) -> UInt32 {
    if let latestLane, lanes[Int(latestLane)].identity == identity { return latestLane }
    let number: UInt32
    if let known = laneIndex.number(hash: identity.hash, where: { lanes[Int($0)].identity == identity }) {
      number = known
    } else {
      number = UInt32(lanes.count)
      lanes.append(Lane(identity))
      laneIndex.insert(number, hash: identity.hash) { [lanes] in lanes[Int($0)].identity.hash }
    }
    latestLane = number
    return number
  }
}
