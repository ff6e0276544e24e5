import Clockwork
import Messages

/// The scheduler's state for one key, across all batches. A key is a host or a custom name by which tasks are
/// rate-limited and routed.
///
/// A gate is the component of a node that holds tasks until their limits allow them to start. A lane is a queue of one
/// batch's similar tasks. A `Transition` describes tasks that enter a node, change their stage on it, or leave it.
struct KeyState: Sendable {
  /// One node's tasks for one port of the host.
  private struct Connections: Sendable {
    /// The node's slot in the upper bits, and the port in the lower 16 bits.
    let address: UInt64
    /// The counts of those tasks, which determine how many more the node may be sent.
    var backlog = Backlog()
  }

  /// Enforces the key's rate and concurrency limits.
  var limiter = KeyLimiter()
  /// The lanes that cannot be sent until this key's limit, pause or connections allow it.
  var waiters = WaitQueue()
  /// When the current `Retry-After` pause ends.
  private(set) var pausedUntil = Instant.zero
  /// A problem with the host (a DNS lookup or an outage) that a node gave as its latest reason for holding this key's
  /// tasks. Blocked lanes report it as their reason for waiting. Nil if the latest reason was anything else.
  private(set) var hostProblem: HoldReason?
  /// The task counts for each node and port, sorted by `address` for binary search.
  private var connections: [Connections] = []
  /// The number of outstanding tasks that request this host, across all of `connections`.
  private var hostTaskCount: Int32 = 0
  /// The node that was most recently sent tasks with a limit. Its gate is the one that currently enforces the key's
  /// limit.
  private(set) var leaseHolder = NodeID.none
  /// When the timer fires that makes the scheduler check `waiters` again.
  private var wakeupAt = Instant.distantFuture
  /// Whether the key is in `KeyTable`'s list of changed keys.
  private var isChanged = false
  /// The period in which `postponeRefill` last put off sending more tasks to the gate, or nil if nothing is postponed.
  /// Periods are consecutive intervals of `SchedulerLimits.refillInterval`. The number is truncated to 16 bits to fit
  /// into the struct's padding.
  private var refillPeriod: UInt16?

  func isUnused(at now: Instant) -> Bool { hostTaskCount == 0 && waiters.isEmpty && pausedUntil <= now }

  /// - Returns: whether the pause ends later than before.
  mutating func pause(until end: Instant) -> Bool {
    defer { pausedUntil = max(pausedUntil, end) }
    return end > pausedUntil
  }

  /// Updates the counts for tasks that are limited by this key: tasks that declare it, or that declare no key and
  /// request this host.
  mutating func apply(_ transition: Transition, _ limit: TaskLimit?, on node: NodeID, at now: Instant) {
    updateHostProblem(transition)
    guard let limit else { return }
    limiter.apply(transition, limit, at: now)
    if transition.from == nil { leaseHolder = node }
  }

  private mutating func updateHostProblem(_ transition: Transition) {
    if let reason = transition.to?.holdReason {
      hostProblem = reason == .dns || reason == .hostDown ? reason : nil
    } else if transition.from == .held(.dns) {
      hostProblem = nil
    }
  }

  // MARK: Connections

  /// Returns the counts of the node's tasks for this port of the host.
  func backlog(on node: NodeID, port: UInt16) -> Backlog {
    let (address, index) = search(node, port)
    return index < connections.count && connections[index].address == address ? connections[index].backlog : Backlog()
  }

  /// Whether all of the key's outstanding tasks, which number `outstanding`, are on `node` and request this host.
  func isConfined(to node: NodeID, outstanding: Int) -> Bool {
    connections.lazy.filter { $0.address >> 16 == node.slot }.reduce(0) { $0 + $1.backlog.occupancy.outstanding }
      == outstanding
  }

  /// Updates the connection counts for tasks that request this host.
  mutating func apply(_ transition: Transition, on node: NodeID, port: UInt16) {
    if transition.from == nil { hostTaskCount += Int32(transition.tasks) }
    if transition.to == nil { hostTaskCount -= Int32(transition.tasks) }
    updateHostProblem(transition)
    withBacklog(on: node, port: port) { $0.apply(transition) }
  }

  /// Calls `body` with the counts of the node's tasks for this port, and creates the entry if it is missing.
  mutating func withBacklog<Result>(on node: NodeID, port: UInt16, _ body: (inout Backlog) -> Result) -> Result {
    var (address, index) = search(node, port)
    if index == connections.count || connections[index].address != address {
      // Drop empty entries only when the count is a power of two, so that the scan is rare.
      if connections.count >= SchedulerLimits.maxBacklogsPerHost, connections.count.nonzeroBitCount == 1 {
        connections.removeAll { $0.backlog.occupancy.outstanding == 0 }
        index = search(node, port).index
      }
      connections.insert(Connections(address: address), at: index)
    }
    return body(&connections[index].backlog)
  }

  /// Binary search. Returns the entry's address, and the index at which the entry is or would be inserted.
  private func search(_ node: NodeID, _ port: UInt16) -> (address: UInt64, index: Int) {
    let address = UInt64(node.slot) << 16 | UInt64(port)
    var low = 0
    var high = connections.count
    while low < high {
      let middle = (low + high) / 2
      if connections[middle].address < address { low = middle + 1 } else { high = middle }
    }
    return (address, low)
  }

  // MARK: Wakeups

  /// Marks the key as changed, so that its `waiters` are checked again.
  ///
  /// - Returns: true if the key was not already marked.
  mutating func markChanged() -> Bool { !exchange(&isChanged, with: true) }

  mutating func clearChanged() { isChanged = false }

  /// Postpones sending more tasks to the gate (a refill) until the end of the current period, if the gate has enough
  /// queued tasks to last that long. One shard can then refill many keys. A refill is never postponed into a second
  /// period.
  ///
  /// - Returns: the time until which the rate-limited lanes in `waiters` can wait; nil if they must be checked now.
  mutating func postponeRefill(at now: Instant) -> Instant? {
    let interval = SchedulerLimits.refillInterval.inNanoseconds
    let period = UInt16(truncatingIfNeeded: now.nanoseconds / interval)
    let due = Instant(nanoseconds: (now.nanoseconds / interval + 1) * interval)
    let canPostpone =
      (refillPeriod == nil || refillPeriod == period)
      && limiter.hasQueue(for: due - now + SchedulerLimits.maxHeldReportAge)
    refillPeriod = canPostpone ? period : nil
    return canPostpone ? due : nil
  }

  /// Records that `waiters` must be checked again at `due`.
  ///
  /// - Returns: whether the caller must set a timer, because no pending timer fires by `due`.
  mutating func setAlarm(_ due: Instant, at now: Instant) -> Bool {
    guard due < wakeupAt || wakeupAt <= now else { return false }
    wakeupAt = due
    return true
  }
}

/// The lanes that wait for one key. They are grouped by batch, kind (type, priority and limit) and port, so that one
/// group's lanes cannot block those of another group.
struct WaitQueue: Sendable {
  struct Group: Sendable {
    let batch: BatchID
    let kind: UInt32
    let port: UInt16
    var lanes = FIFO<LaneID>()
  }

  private var groups: [Group] = []

  var isEmpty: Bool { groups.isEmpty }

  /// Returns a sample of the waiting lanes, for status reports.
  func lanes(upTo number: Int) -> [LaneRef] {
    Array(
      groups.lazy.flatMap { group in group.lanes.prefix(number).map { LaneRef(batch: group.batch, lane: $0) } }.prefix(
        number))
  }

  mutating func append(_ ref: LaneRef, kind: UInt32, port: UInt16) {
    // Search only the most recent groups. Missing an older match is harmless, because it only splits a group in two.
    let match = groups.indices.suffix(SchedulerLimits.maxGroupsPerWake).last {
      groups[$0].batch == ref.batch && groups[$0].kind == kind && groups[$0].port == port
    }
    if match == nil { groups.append(Group(batch: ref.batch, kind: kind, port: port)) }
    groups[match ?? groups.count - 1].lanes.append(ref.lane)
  }

  /// Puts a group from `removeFirst` back at the end of the queue, unless the group is empty.
  mutating func append(_ group: Group) { if !group.lanes.isEmpty { groups.append(group) } }

  /// Removes the groups that have waited longest.
  mutating func removeFirst(_ number: Int) -> [Group] {
    guard groups.count > number else { return exchange(&groups, with: []) }
    defer { groups.removeFirst(number) }
    return Array(groups.prefix(number))
  }
}
