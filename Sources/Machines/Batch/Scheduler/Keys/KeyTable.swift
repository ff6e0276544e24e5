import Clockwork
package import Messages

/// The numbers of running and waiting tasks for one key (a host or a custom name by which tasks are rate-limited). This
/// is a trivial type, so that an array of them is copied with one `memcpy`.
package struct KeyActivity: Sendable {
  package let key: TaskKey
  /// Counts of the key's tasks that are on nodes. Those that are `held` still wait there.
  fileprivate(set) var occupancy = Occupancy()
  /// The number of the key's tasks that are queued on the coordinator.
  fileprivate(set) var queued: Int32 = 0
  /// The index of one task with this key. `TaskKey` is only a hash, so the key's name has to be read from a task.
  fileprivate(set) var exampleIndex = TaskSlot.none
  fileprivate(set) var exampleBatch = BatchID.none

  /// The number of running attempts. A hedged task, which runs on two nodes, counts twice.
  package var running: Int { occupancy.outstanding - occupancy.held }
  package var waiting: Int { Int(queued) + occupancy.held }
  package var isIdle: Bool { queued == 0 && occupancy.outstanding == 0 }

  fileprivate static let vacant = KeyActivity(key: TaskKey(hash: 0))
}

/// The state of all keys that are in use. A key is removed as soon as nothing depends on it, because a batch may have
/// millions of keys.
///
/// If a removed key's rate limit does not allow another start yet, the table keeps a small record of its last start,
/// called a debt. Otherwise the key's next task could start too early.
struct KeyTable: Sendable {
  private var states = SlotTable<KeyID, KeyState>(vacant: KeyState())
  private var byKey: [TaskKey: KeyID] = [:]
  /// The task counts of each key, indexed by `KeyID.slot`. The entries of unused slots are idle.
  private(set) var activity: [KeyActivity] = []
  /// Keys whose waiting tasks may have become sendable, or that may have become unused.
  private var changed: [KeyID] = []
  private var debts: [TaskKey: RateDebt] = [:]
  /// The time by which all of `debts` have expired.
  private var debtsExpireAt = Instant.zero
  /// The size of `debts` at which expired entries are next removed.
  private var nextSweep = SchedulerLimits.debtsPerSweep

  /// The number of keys that have any state, including those that have only a debt.
  var count: Int { byKey.count + debts.count }

  func id(of key: TaskKey) -> KeyID? { byKey[key] }

  func id(at slot: Int) -> KeyID? { states.id(at: slot) }

  func contains(_ id: KeyID) -> Bool { states.contains(id) }

  subscript(id: KeyID) -> KeyState {
    @inline(__always) _read { yield states[id] }
    @inline(__always) _modify { yield &states[id] }
  }

  func activity(of id: KeyID) -> KeyActivity { activity[Int(id.slot)] }

  /// Returns a copy of the key's rate limiter. Pass nil for `id` if the key is not in the table.
  func limiter(of key: TaskKey, _ id: KeyID?) -> KeyLimiter {
    if let id { return states[id].limiter }
    var limiter = KeyLimiter()
    if !debts.isEmpty, let debt = debts[key] { limiter.inherit(debt) }
    return limiter
  }

  /// Returns the key's ID, and creates its state if needed. The caller must use the key or mark it as changed, or the
  /// state is never removed.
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

  /// Updates the counts for tasks that enter a node, change their stage on it, or leave it.
  ///
  /// - Returns: the ID of the key that limits the tasks, which is their declared key or else their host; nil if they
  ///   have neither.
  @discardableResult
  mutating func apply(_ transition: Transition, _ profile: LaneProfile, on node: NodeID, at now: Instant) -> KeyID? {
    guard let subject = profile.target.effectiveKey else { return nil }
    let id = open(subject)
    activity[Int(id.slot)].occupancy.apply(transition)
    states[id].apply(transition, profile.limit, on: node, at: now)
    // Tasks that only enter a node (`from` is nil) cannot unblock any waiting task.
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

  /// Remembers a task that has the key, so that the key's name can be read from that task.
  mutating func setExample(_ index: Int, in batch: BatchID, of id: KeyID) {
    activity[Int(id.slot)].exampleBatch = batch
    activity[Int(id.slot)].exampleIndex = UInt32(index)
  }

  // MARK: Changes

  mutating func markChanged(_ id: KeyID) { if states[id].markChanged() { changed.append(id) } }

  mutating func markAllWithWaiters() { for id in states.ids where !states[id].waiters.isEmpty { markChanged(id) } }

  /// Returns the changed keys and clears their marks. The caller must pass each of them to `forgetIfUnused`.
  mutating func drainChanged() -> [KeyID] {
    guard !changed.isEmpty else { return [] }
    let ids = exchange(&changed, with: []).filter { states.contains($0) }
    for id in ids { states[id].clearChanged() }
    return ids
  }

  /// Removes the key if no task or pause depends on it, and leaves a debt if its rate limit requires one.
  mutating func forgetIfUnused(_ id: KeyID, at now: Instant) {
    let entry = activity(of: id)
    guard entry.isIdle, states[id].isUnused(at: now) else { return }
    if let lastStart = states[id].limiter.lastStart, case let settled = states[id].limiter.settledAt, settled > now {
      addDebt(RateDebt(lastStart: lastStart, settledAt: settled), of: entry.key, at: now)
    }
    byKey[entry.key] = nil
    states.remove(id)
    activity[Int(id.slot)] = .vacant
  }

  // MARK: Debts

  mutating func expireDebts(at now: Instant) { if !debts.isEmpty, debtsExpireAt <= now { debts = [:] } }

  /// Adds a debt, and removes expired debts whenever their number has doubled. That is cheaper than a timer for each
  /// key.
  private mutating func addDebt(_ debt: RateDebt, of key: TaskKey, at now: Instant) {
    if debts.count >= nextSweep {
      debts = debts.filter { $0.value.settledAt > now }
      nextSweep = debts.count * 2 + SchedulerLimits.debtsPerSweep
    }
    debts[key] = debt
    debtsExpireAt = max(debtsExpireAt, debt.settledAt)
  }
}
