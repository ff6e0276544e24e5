import Clockwork
package import Messages

/// How many tasks of one host or custom key run and wait. Plain data, so that copying all of them is one `memcpy`.
package struct KeyActivity: Sendable {
  package let key: TaskKey
  fileprivate(set) var occupancy = Occupancy()
  fileprivate(set) var queued: Int32 = 0
  /// A task with the key, from which its name can be read.
  fileprivate(set) var exampleIndex = TaskSlot.none
  fileprivate(set) var exampleBatch = BatchID.none

  /// Attempts; a straggler may have two.
  package var running: Int { occupancy.outstanding - occupancy.held }
  package var waiting: Int { Int(queued) + occupancy.held }
  package var isIdle: Bool { queued == 0 && occupancy.outstanding == 0 }

  fileprivate static let vacant = KeyActivity(key: TaskKey(hash: 0))
}

/// The state of the hosts and custom keys that are in use. A key is forgotten as soon as nothing depends on it, because
/// a batch may have millions.
struct KeyTable: Sendable {
  private var states = SlotTable<KeyID, KeyState>(vacant: KeyState())
  private var byKey: [TaskKey: KeyID] = [:]
  /// By slot. Unused slots are idle.
  private(set) var activity: [KeyActivity] = []
  /// Keys whose waiters may be able to go, or that may be unused.
  private var changed: [KeyID] = []
  private var debts: [TaskKey: RateDebt] = [:]
  private var debtsSettled = Instant.zero
  private var nextSweep = SchedulerLimits.debtsPerSweep

  /// Keys of which anything is remembered.
  var count: Int { byKey.count + debts.count }

  func id(of key: TaskKey) -> KeyID? { byKey[key] }

  func id(at slot: Int) -> KeyID? { states.id(at: slot) }

  func contains(_ id: KeyID) -> Bool { states.contains(id) }

  subscript(id: KeyID) -> KeyState {
    @inline(__always) _read { yield states[id] }
    @inline(__always) _modify { yield &states[id] }
  }

  func activity(of id: KeyID) -> KeyActivity { activity[Int(id.slot)] }

  func limiter(of key: TaskKey, _ id: KeyID?) -> KeyLimiter {
    if let id { return states[id].limiter }
    var limiter = KeyLimiter()
    if !debts.isEmpty, let debt = debts[key] { limiter.inherit(debt) }
    return limiter
  }

  /// The caller must use the key, or mark it as changed.
  mutating func open(_ key: TaskKey) -> KeyID {
    if let id = byKey[key] { return id }
    let id = states.insert(KeyState())
    byKey[key] = id
    if Int(id.slot) == activity.count { activity.append(.vacant) }
    activity[Int(id.slot)] = KeyActivity(key: key)
    if !debts.isEmpty, let debt = debts.removeValue(forKey: key) { states[id].limiter.inherit(debt) }
    return id
  }

  // MARK: Counting

  /// - Returns: the id of the tasks' subject.
  @discardableResult
  mutating func apply(
    _ transition: Transition, _ profile: LaneProfile, on node: NodeID, hasGate: Bool, at now: Instant
  ) -> KeyID? {
    guard let subject = profile.target.subject else { return nil }
    let id = open(subject)
    activity[Int(id.slot)].occupancy.apply(transition)
    states[id].apply(transition, profile.limit, on: node, hasGate: hasGate, at: now)
    if transition.from != nil { markChanged(id) }
    guard let host = profile.target.host else { return id }
    let hostID = host == subject ? id : open(host)
    states[hostID].apply(transition, on: node, port: profile.port)
    if transition.from != nil { markChanged(hostID) }
    return id
  }

  mutating func countQueued(_ tasks: Int, of id: KeyID) {
    activity[Int(id.slot)].queued += Int32(truncatingIfNeeded: tasks)
  }

  mutating func setExample(_ index: Int, in batch: BatchID, of id: KeyID) {
    (activity[Int(id.slot)].exampleBatch, activity[Int(id.slot)].exampleIndex) = (batch, UInt32(index))
  }

  // MARK: Changes

  mutating func markChanged(_ id: KeyID) { if states[id].markChanged() { changed.append(id) } }

  mutating func markAllWithWaiters() { for id in states.ids where !states[id].waiters.isEmpty { markChanged(id) } }

  /// The caller passes each of them to `forgetIfUnused`.
  mutating func drainChanged() -> [KeyID] {
    guard !changed.isEmpty else { return [] }
    let ids = exchange(&changed, with: []).filter { states.contains($0) }
    for id in ids { states[id].clearChanged() }
    return ids
  }

  mutating func forgetIfUnused(_ id: KeyID, at now: Instant) {
    let entry = activity(of: id)
    guard entry.isIdle, states[id].isUnused(at: now) else { return }
    if let lastStart = states[id].limiter.lastStart, case let settled = states[id].limiter.settled, settled > now {
      addDebt(RateDebt(lastStart: lastStart, settled: settled), of: entry.key, at: now)
    }
    byKey[entry.key] = nil
    states.remove(id)
    activity[Int(id.slot)] = .vacant
  }

  // MARK: Debts

  mutating func expireDebts(at now: Instant) { if !debts.isEmpty, debtsSettled <= now { debts = [:] } }

  /// Sweeping when the table has doubled is cheaper than a timer for each key.
  private mutating func addDebt(_ debt: RateDebt, of key: TaskKey, at now: Instant) {
    if debts.count >= nextSweep {
      debts = debts.filter { $0.value.settled > now }
      nextSweep = debts.count * 2 + SchedulerLimits.debtsPerSweep
    }
    debts[key] = debt
    debtsSettled = max(debtsSettled, debt.settled)
  }
}
