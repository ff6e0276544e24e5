import Clockwork
import Messages

/// Everything the coordinator knows about one host or custom key, over all batches.
struct KeyState: Sendable {
  /// One node's tasks for one port of the host.
  private struct Connections: Sendable {
    let address: UInt64
    var backlog = Backlog()
  }

  var limiter = KeyLimiter()
  var waiters = WaitQueue()
  /// The end of a `Retry-After`.
  private(set) var pausedUntil = Instant.zero
  /// Why nodes last held tasks of the key, if that was DNS or an outage of the host.
  private(set) var health: HoldReason?
  /// Ascending by address.
  private var connections: [Connections] = []
  /// Tasks that count against the connections.
  private var connecting: Int32 = 0
  /// Tasks on nodes without a gate, which the gates of other nodes know nothing about.
  private(set) var ungated: Int32 = 0
  /// The node that was last sent limited tasks, and so has the lease.
  private(set) var holder = NodeID.none
  private var alarm = Instant.distantFuture
  private var isChanged = false
  /// The period of `refillGrid` in which a refill was postponed, truncated to fit into the padding.
  private var refillPeriod: UInt16?

  func isUnused(at now: Instant) -> Bool { connecting == 0 && waiters.isEmpty && pausedUntil <= now }

  /// - Returns: whether the pause ends later than before.
  mutating func pause(until end: Instant) -> Bool {
    defer { pausedUntil = max(pausedUntil, end) }
    return end > pausedUntil
  }

  /// Counts tasks whose subject is this key.
  mutating func apply(_ transition: Transition, _ limit: TaskLimit?, on node: NodeID, hasGate: Bool, at now: Instant) {
    if !hasGate, transition.from == nil { ungated += Int32(transition.tasks) }
    if !hasGate, transition.to == nil { ungated -= Int32(transition.tasks) }
    updateHealth(transition)
    guard let limit else { return }
    limiter.apply(transition, limit, at: now)
    if transition.from == nil { holder = node }
  }

  private mutating func updateHealth(_ transition: Transition) {
    if let reason = transition.to?.holdReason {
      health = reason == .dns || reason == .hostDown ? reason : nil
    } else if transition.from == .held(.dns) {
      health = nil
    }
  }

  // MARK: Connections

  func backlog(on node: NodeID, port: UInt16) -> Backlog {
    let (address, index) = search(node, port)
    return index < connections.count && connections[index].address == address ? connections[index].backlog : Backlog()
  }

  /// Whether all of the key's outstanding tasks request this host from that node.
  func isConfined(to node: NodeID, outstanding: Int) -> Bool {
    connections.lazy.filter { $0.address >> 16 == node.slot }.reduce(0) { $0 + $1.backlog.occupancy.outstanding }
      == outstanding
  }

  /// Counts tasks whose host is this key.
  mutating func apply(_ transition: Transition, on node: NodeID, port: UInt16) {
    if transition.from == nil { connecting += Int32(transition.tasks) }
    if transition.to == nil { connecting -= Int32(transition.tasks) }
    updateHealth(transition)
    withBacklog(on: node, port: port) { $0.apply(transition) }
  }

  mutating func withBacklog<Result>(on node: NodeID, port: UInt16, _ body: (inout Backlog) -> Result) -> Result {
    var (address, index) = search(node, port)
    if index == connections.count || connections[index].address != address {
      if connections.count >= SchedulerLimits.backlogsPerHost, connections.count.nonzeroBitCount == 1 {
        connections.removeAll { $0.backlog.occupancy.outstanding == 0 }
        index = search(node, port).index
      }
      connections.insert(Connections(address: address), at: index)
    }
    return body(&connections[index].backlog)
  }

  private func search(_ node: NodeID, _ port: UInt16) -> (address: UInt64, index: Int) {
    let address = UInt64(node.slot) << 16 | UInt64(port)
    var (low, high) = (0, connections.count)
    while low < high {
      let middle = (low + high) / 2
      if connections[middle].address < address { low = middle + 1 } else { high = middle }
    }
    return (address, low)
  }

  // MARK: Wakeups

  /// - Returns: whether the key was unchanged so far.
  mutating func markChanged() -> Bool { !exchange(&isChanged, with: true) }

  mutating func clearChanged() { isChanged = false }

  /// A refill is postponed only within one period, so the wakeup at its end always goes through.
  ///
  /// - Returns: until when lanes with a rate limit can wait while the gate has tasks; nil to wake them now.
  mutating func postponeRefill(at now: Instant) -> Instant? {
    let grid = SchedulerLimits.refillGrid.inNanoseconds
    let period = UInt16(truncatingIfNeeded: now.nanoseconds / grid)
    let due = Instant(nanoseconds: (now.nanoseconds / grid + 1) * grid)
    let waits =
      (refillPeriod == nil || refillPeriod == period)
      && limiter.hasQueue(for: due - now + SchedulerLimits.heldReportAge)
    refillPeriod = waits ? period : nil
    return waits ? due : nil
  }

  /// - Returns: whether a timer is needed, because none fires by then.
  mutating func setAlarm(_ due: Instant, at now: Instant) -> Bool {
    guard due < alarm || alarm <= now else { return false }
    alarm = due
    return true
  }
}

/// The lanes that wait for one key, grouped so that no batch, priority or limit waits behind another one's lanes.
struct WaitQueue: Sendable {
  struct Group: Sendable {
    let batch: BatchID
    let kind: UInt32
    let port: UInt16
    var lanes = FIFO<LaneID>()
  }

  private var groups: [Group] = []

  var isEmpty: Bool { groups.isEmpty }

  func lanes(upTo number: Int) -> [LaneRef] {
    Array(
      groups.lazy.flatMap { group in group.lanes.prefix(number).map { LaneRef(batch: group.batch, lane: $0) } }.prefix(
        number))
  }

  mutating func append(_ ref: LaneRef, kind: UInt32, port: UInt16) {
    // A group that is missed here is only split in two.
    let known = groups.indices.suffix(SchedulerLimits.groupsPerWake).last {
      groups[$0].batch == ref.batch && groups[$0].kind == kind && groups[$0].port == port
    }
    if known == nil { groups.append(Group(batch: ref.batch, kind: kind, port: port)) }
    groups[known ?? groups.count - 1].lanes.append(ref.lane)
  }

  mutating func append(_ group: Group) { if !group.lanes.isEmpty { groups.append(group) } }

  /// Removes the groups that have waited longest.
  mutating func removeFirst(_ number: Int) -> [Group] {
    guard groups.count > number else { return exchange(&groups, with: []) }
    defer { groups.removeFirst(number) }
    return Array(groups.prefix(number))
  }
}
