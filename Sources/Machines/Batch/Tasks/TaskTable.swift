package import Clockwork
package import Messages

/// The scheduling data of a batch's tasks, in the compact form in which they are handed to the scheduler.
///
/// Each task takes 12 bytes. Tasks that differ only in their arguments share a lane (a queue), which takes 40 bytes
/// plus up to 11 bytes in `laneIndex`. A key (a host or a custom string) groups the tasks that share a rate limit.
/// Unless noted otherwise, times are in milliseconds after the batch was accepted.
package struct TaskTable: Sendable {
  private(set) var slots = ChunkedArray<TaskSlot>()
  private(set) var lanes: [Lane] = []
  /// The distinct combinations of constraint, priority and limit that the lanes use.
  private(set) var kinds: [LaneKind] = []
  /// The distinct node requirements (task type and tags), indexed by `LaneKind.type`.
  private(set) var constraints: [NodeConstraint] = []
  /// When tasks that start in backoff become due, after their start delay or a server's `Retry-After`.
  private(set) var delays = DueRanges()
  private(set) var deadlines = DueRanges()
  /// When each task was added to the batch.
  private(set) var arrivals = Arrivals()
  /// The tasks' `start_at` times, in milliseconds since 1970. `resolveStartTimes` converts them to delays.
  private var startTimes = DueRanges()
  /// When the `Retry-After` of each key ends.
  private(set) var pauses: [TaskKey: Int64] = [:]
  /// Rate limit state from a previous coordinator, so that keys with a low rate keep their spacing across a restart.
  /// `due` is when the key's next task may start, and `interval` is the time between starts.
  var paces: [(key: TaskKey, due: Int64, interval: Duration)] = []

  // Reverse lookups from a value to its index (its "number") in `constraints`, `kinds` and `lanes`.
  private var constraintNumbers: [NodeConstraint: UInt32] = [:]
  private(set) var kindNumbers: [LaneKind: UInt32] = [:]
  private(set) var laneIndex = NumberIndex()
  /// The kind and lane of the last task that was appended. Consecutive tasks usually share them, which saves a lookup.
  private var latestKind: UInt32?
  private var latestLane: UInt32?

  /// When the batch was accepted, if that differs from the time at which the scheduler receives it.
  package var acceptedAt: Instant?

  /// Whether more tasks may be added. An open batch does not end when its last task does.
  package var isOpen = false

  /// The number of results from a previous coordinator whose follow-up tasks have not been added yet. The batch does
  /// not end until those tasks are added.
  package var pendingParents = 0

  /// Shards that a previous coordinator sent, and that nodes may still be running.
  package var adopted: [AdoptedShard] = []

  /// Nodes that went down with tasks of this batch while previous coordinators ran it.
  package var losses: [NodeLossReport] = []

  package init() {}

  /// The number of tasks in each state.
  package var counts: TaskCounts {
    var counts = TaskCounts()
    for index in slots.indices { counts.add(slots[index].state) }
    return counts
  }

  /// The arrival time of the first task that still awaits its first attempt.
  var firstQueuedArrival: Int64? { slots.indices.first { slots[$0].awaitsFirstAttempt }.map { arrivals[$0] } }

  package func attempts(of index: Int) -> Int { Int(slots[index].attempts) }

  package var count: Int { slots.count }
  /// The maximum number of tasks in a batch.
  package static let maxCount = SchedulerLimits.maxTasksPerBatch

  /// Appends a task. `attempts` is clamped to the allowed range.
  ///
  /// - Parameter followsType: whether the task's type decides if the task is repeatable, once a node reports that type.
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
        attemptsAllowed: UInt16(min(SchedulerLimits.maxAttempts, max(1, attempts))), isRepeatable: repeatable,
        followsType: followsType))
    if traits.delay > 0 { delay(index, until: Int64(traits.delay)) }
    if traits.deadline > 0 { deadlines.append(index, due: Int64(traits.deadline)) }
    if let time = traits.startAt { startTimes.append(index, due: time.milliseconds) }
  }

  /// Delays tasks until shortly before their `start_at`. The node waits for the remaining time by its own clock.
  ///
  /// - Parameter origin: the time that the table's delays are relative to.
  package mutating func resolveStartTimes(at origin: Timestamp) {
    for part in exchange(&startTimes, with: DueRanges()).parts {
      let due = Int64((origin.duration(to: Timestamp(milliseconds: part.due)) - StartTime.leadTime).inMilliseconds)
      for index in Int(part.first)..<Int(part.end) where due > 0 {
        let state = slots[index].state
        if state == .queued || state == .backoff && slots[index].waitsUntil < due { delay(index, until: due) }
      }
    }
  }

  /// Appends a task that has no tags, host, delay or deadline.
  package mutating func append(
    type: String, key: TaskKey? = nil, limit: TaskLimit? = nil, attempts: Int = 1, repeatable: Bool, priority: Int = 0
  ) {
    append(
      TaskTraits(NodeConstraint(type: type), priority: priority, key: key, limit: limit), attempts: attempts,
      repeatable: repeatable)
  }

  /// Puts the task in backoff until `due`.
  private mutating func delay(_ index: Int, until due: Int64) {
    slots[index].state = .backoff
    slots[index].waitsUntil = due
    delays.append(index, due: due)
  }

  /// Records that the tasks from `index` on arrived `milliseconds` after the batch, and shifts their delays and
  /// deadlines.
  package mutating func recordLateArrival(from index: Int, by milliseconds: Int64) {
    arrivals.add(from: index, at: milliseconds)
    delays.delay(from: index, by: milliseconds)
    deadlines.delay(from: index, by: milliseconds)
    for part in delays.parts.reversed() {
      guard part.first >= index else { return }
      for index in part.first..<part.end { slots[Int(index)].waitsUntil = part.due }
    }
  }

  /// Restores `Retry-After` pauses. `dues` maps a task's index to the end of its pause. Other tasks with the same key
  /// also wait until then.
  package mutating func pause(_ dues: [UInt32: Int64]) {
    for (index, due) in dues.sorted(by: { $0.key < $1.key }) where Int(index) < slots.count {
      if let key = target(of: Int(index)).key { pauses[key] = max(due, pauses[key] ?? 0) }
      if slots[Int(index)].state == .queued { delay(Int(index), until: due) }
    }
  }

  func target(of index: Int) -> TaskTarget { lanes[slots[index].lane.offset].target }

  /// Restores a task's state from the journal. The state must be `queued` or a final state.
  package mutating func restore(_ index: Int, as state: TaskState, attempts: UInt16) {
    precondition(state == .queued || state.hasEnded, "no task is kept as \(state)")
    slots[index].state = state
    slots[index].attempts = attempts
  }

  /// Marks a task that may have had side effects, because a previous coordinator may have sent it.
  package mutating func markMayHaveActed(_ index: Int) { slots[index].mayHaveActed = true }

  mutating func forbidHedging(_ index: Int) { slots[index].forbidsHedging = true }

  /// Whether the task is repeatable (safe to run twice), or may turn out to be once its type is known.
  func mayRepeat(_ index: Int) -> Bool { slots[index].isRepeatable || slots[index].followsType }

  /// Keeps only the first `count` tasks.
  package mutating func truncate(to count: Int) {
    slots.truncate(to: count)
    delays.truncate(to: count)
    deadlines.truncate(to: count)
    startTimes.truncate(to: count)
  }

  /// Returns the constraint's index in `constraints`, and adds the constraint if it is new.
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

  /// Returns the kind's index in `kinds`, and adds the kind if it is new.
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

  /// Returns the lane's index in `lanes`, and adds the lane if it is new.
  private mutating func lane(_ identity: Lane.Identity) -> UInt32 {
    if let latestLane, lanes[Int(latestLane)].identity == identity { return latestLane }
    let number: UInt32
    if let existing = laneIndex.number(hash: identity.hash, where: { lanes[Int($0)].identity == identity }) {
      number = existing
    } else {
      number = UInt32(lanes.count)
      lanes.append(Lane(identity))
      laneIndex.insert(number, hash: identity.hash) { [lanes] in lanes[Int($0)].identity.hash }
    }
    latestLane = number
    return number
  }
}
