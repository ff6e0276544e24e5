package import Clockwork
package import Messages

/// Enforces one coordinator's rate and concurrency limits on one node, for each key (a host or a custom name).
///
/// A claim is one task or request at the gate. The node may use a key's limit only while it holds the key's lease,
/// which the coordinator grants to one node at a time. The lease carries debt: the wait that recent starts still
/// impose.
///
/// A task or request calls `enter`, waits for `.resume`, finds its connection or process, calls `start`, waits for
/// `.resume` again, acts, and calls `leave`. A step that need not wait is resumed by the call that asked for it.
package struct HostGate: Sendable {
  package enum Effect: Equatable, Sendable {
    case resume(Claim)
    /// Send the report to the coordinator's `LeaseTable`, preserving the sequence of reports.
    case report(LeaseReport)
    /// Call `wake` at this time. Replaces the previous wakeup.
    case wake(Instant)
  }

  /// Timers cannot be cancelled, so this bounds how long a replaced one stays in the heap.
  private static let longestTimer = Duration.seconds(10)

  /// Each key's index in `gates`.
  private var indices: [TaskKey: Int] = [:]
  /// The state of each key. It is stored outside the dictionary, which would move these large values on every rehash
  /// and removal.
  private var gates: [KeyGate] = []
  /// The unused indices of `gates`.
  private var freeIndices: [Int] = []
  /// Caches the entry of `indices` that was used last, because a task makes five calls with the same key.
  private var latest: (key: TaskKey, index: Int)?
  private var timers = Timers<TaskKey>()
  /// The ID of the latest claim.
  private var lastID = 0
  /// When all of this node's leases expire, unless they are renewed.
  private var validUntil = Instant.zero
  /// The wakeup that was requested and has not come yet.
  package private(set) var nextWakeup: Instant?

  /// - Parameter leasesExpire: false for a gate that shares its keys with no other, and so is never renewed.
  package init(leasesExpire: Bool = true) { if !leasesExpire { validUntil = .distantFuture } }

  package var keyCount: Int { indices.count }

  /// Whether the coordinator has renewed this node's leases recently enough. If not, no claim can proceed.
  package func hasValidLeases(at now: Instant) -> Bool { now < validUntil }

  /// How long a granted start may remain unused. After that the claim must call `start` again, or the starts that were
  /// granted to a stalled thread would reach the host together.
  package static func startValidity(_ limit: TaskLimit) -> Duration? {
    limit.ratePerSecond.map { .nanoseconds(Pace.toleranceNanoseconds($0)) }
  }

  // MARK: Claims

  /// Creates a claim, and queues it for a concurrency slot.
  ///
  /// - Parameter hasStarted: the task was already running when it got a limit. It takes a slot and is not resumed.
  package mutating func enter(
    _ key: TaskKey, _ scope: Claim.Scope, _ terms: Claim.Terms, hasStarted: Bool = false, at now: Instant,
    into effects: inout [Effect]
  ) -> Claim {
    lastID += 1
    let claim = Claim(key: key, scope: scope, id: lastID)
    update(claim, at: now, into: &effects) { $0.enter(claim.id, terms, hasStarted: hasStarted, at: now) }
    return claim
  }

  /// Asks for permission to act, for a claim that has its slot and its connection or process.
  package mutating func start(_ claim: Claim, at now: Instant, into effects: inout [Effect]) {
    update(claim, at: now, into: &effects) { $0.requestStart(claim.id) }
  }

  /// Changes a claim's limit or priority.
  package mutating func change(_ claim: Claim, to terms: Claim.Terms, at now: Instant, into effects: inout [Effect]) {
    update(claim, at: now, into: &effects) { $0.change(claim.id, to: terms) }
  }

  /// Ends a claim at any step.
  ///
  /// - Parameter url: identifies the request across its attempts.
  /// - Returns: whether a failure is due to an outage of the host under an adaptive limit.
  @discardableResult
  package mutating func leave(
    _ claim: Claim, _ outcome: HostOutcome = .abandoned, url: UInt64 = 0, at now: Instant, into effects: inout [Effect]
  ) -> Bool {
    update(claim, at: now, into: &effects) { $0.leave(claim.id, outcome, url: url, at: now) }
  }

  /// Obeys a `Retry-After`. Call it before the `leave` that would free a slot.
  package mutating func pause(_ key: TaskKey, until end: Instant, at now: Instant, into effects: inout [Effect]) {
    update(key, at: now, into: &effects) { $0.pause(until: end) }
  }

  package func pausedUntil(_ key: TaskKey) -> Instant { existingIndex(of: key).map { gates[$0].pausedUntil } ?? .zero }

  /// Returns why the key's queued claims are waiting.
  package func holdReason(_ key: TaskKey, at now: Instant) -> HoldReason {
    indices[key].map { gates[$0].holdReason(at: now) } ?? .limit
  }

  /// Returns the wait that the host has demanded of requests with this limit, by `Retry-After` or an exhausted quota.
  /// Nil if there is none.
  package func hostHold(_ key: TaskKey, under limit: TaskLimit, at now: Instant) -> HostHold? {
    existingIndex(of: key).flatMap { gates[$0].hostHold(under: limit, at: now) }
  }

  /// Returns the URL that the task should request to test whether the host is up, after a failure that was attributed
  /// to an outage.
  package func healthCheck(_ key: TaskKey, after url: UInt64, at now: Instant) -> HealthCheck? {
    indices[key].flatMap { gates[$0].healthCheck(after: url, at: now) }
  }

  // MARK: Leases

  package mutating func apply(_ update: LeaseUpdate, at now: Instant, into effects: inout [Effect]) {
    for order in update.orders { apply(order, at: now, into: &effects) }
    if let sent = update.confirmed { renew(from: sent, at: now, into: &effects) }
  }

  /// Applies a message from the coordinator: a grant, a recall (a request to give a lease back), or the slots that
  /// other nodes use.
  package mutating func apply(_ order: LeaseOrder, at now: Instant, into effects: inout [Effect]) {
    switch order {
    case .grant(let key, _, _), .recall(let key), .elsewhere(let key, _):
      update(key, at: now, into: &effects) { $0.apply(order, at: now) }
    }
  }

  /// Extends all leases.
  ///
  /// - Parameter sent: when this node sent a message that the coordinator has confirmed. Counting from the
  ///   confirmation instead would let a stalled node revive leases that have been regranted.
  package mutating func renew(from sent: Instant, at now: Instant, into effects: inout [Effect]) {
    let wasValid = now < validUntil
    validUntil = max(validUntil, min(sent, now) + GateLimits.leaseDuration)
    guard !wasValid, now < validUntil else { return }
    for key in sortedKeys { update(key, at: now, into: &effects) { _ in } }
  }

  /// Opens a new lease session with the coordinator by reporting all state. The caller discards the reports of the
  /// previous session.
  package mutating func resync(at now: Instant, into effects: inout [Effect]) {
    for key in sortedKeys {
      let index = index(of: key)
      gates[index].resync(isValid: now < validUntil, at: now, into: &effects)
      advance(key, index, at: now, into: &effects)
    }
    effects.append(.report(.synced))
    requestWakeup(into: &effects)
  }

  /// Gives back each lease once it is unused, so that its debt outlives this node.
  package mutating func drain(at now: Instant, into effects: inout [Effect]) {
    for key in sortedKeys { apply(.recall(key), at: now, into: &effects) }
  }

  package mutating func wake(at now: Instant, into effects: inout [Effect]) {
    if let due = nextWakeup, due <= now { nextWakeup = nil }
    for _ in 0..<GateLimits.timersPerWake {
      guard let key = timers.popExpired(at: now) else { break }
      if let index = indices[key], gates[index].takeAlarm(at: now) { advance(key, index, at: now, into: &effects) }
    }
    requestWakeup(into: &effects)
  }

  // MARK: Keys

  /// Dictionary order differs between processes, and simulations must be reproducible.
  private var sortedKeys: [TaskKey] { indices.keys.sorted { $0.hash < $1.hash } }

  private func existingIndex(of key: TaskKey) -> Int? { latest?.key == key ? latest?.index : indices[key] }

  private mutating func index(of key: TaskKey) -> Int {
    let index = existingIndex(of: key) ?? insert(key)
    latest = (key, index)
    return index
  }

  private mutating func insert(_ key: TaskKey) -> Int {
    let index = freeIndices.popLast() ?? gates.count
    if index == gates.count { gates.append(KeyGate(key)) } else { gates[index] = KeyGate(key) }
    indices[key] = index
    return index
  }

  private mutating func update<Result>(
    _ claim: Claim, at now: Instant, into effects: inout [Effect], _ change: (inout Meter) -> Result
  ) -> Result {
    update(claim.key, at: now, into: &effects) { $0.withMeter(claim.scope, change) }
  }

  /// Changes the key's state, and then resumes the claims that may proceed.
  private mutating func update<Result>(
    _ key: TaskKey, at now: Instant, into effects: inout [Effect], _ change: (inout KeyGate) -> Result
  ) -> Result {
    let index = index(of: key)
    let result = change(&gates[index])
    if advance(key, index, at: now, into: &effects) { requestWakeup(into: &effects) }
    return result
  }

  /// Resumes the key's claims that may proceed, and then removes the key if it has expired, or else sets its timer.
  ///
  /// - Returns: whether a timer was set.
  @discardableResult
  private mutating func advance(_ key: TaskKey, _ index: Int, at now: Instant, into effects: inout [Effect]) -> Bool {
    var due = gates[index].advance(isValid: now < validUntil, at: now, into: &effects)
    if let expiry = gates[index].expiry(isCrowded: indices.count > GateLimits.softMaxKeys) {
      guard expiry > now else {
        gates[index].close(at: now, into: &effects)
        remove(key, index)
        return false
      }
      due = min(due, expiry)
    }
    guard due != .distantFuture else { return false }
    due = min(due, (now + Self.longestTimer).roundedUp(toNanoseconds: 500_000_000))
    guard gates[index].setAlarm(due) else { return false }
    timers.add(due, key)
    return true
  }

  private mutating func remove(_ key: TaskKey, _ index: Int) {
    indices[key] = nil
    gates[index] = KeyGate(key)
    latest = nil
    freeIndices.append(index)
    if indices.isEmpty {
      indices = [:]
      gates = []
      freeIndices = []
    }
  }

  private mutating func requestWakeup(into effects: inout [Effect]) {
    guard let due = timers.takeWakeupRequest() else { return }
    nextWakeup = due
    effects.append(.wake(due))
  }
}
