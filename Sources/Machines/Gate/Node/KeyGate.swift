import Clockwork
import Messages

/// A node's rate and concurrency limiting state for one key (a host or a custom name).
///
/// A claim is a task or request under the key's limit. The node may use the limit only while it holds the key's lease,
/// which the coordinator grants to one node at a time. Debt is the wait that recent starts still impose under a rate
/// limit. It passes to the next holder, and is settled when the wait is over.
struct KeyGate: Sendable {
  private let key: TaskKey
  // Tasks and requests are queued and counted separately, each by its own `Meter`.
  private var tasks = Meter(.task)
  private var requests = Meter(.request)
  /// Decides when to ask for the lease, and when to give it back.
  private var tenure = Tenure()
  /// The concurrency slots in use on other nodes.
  private var remoteUsage = SlotUsage()
  /// The slot usage that the coordinator counts for this node while the node does not hold the lease.
  private var reportedUsage = SlotUsage()
  /// Whether this node may have debt that the coordinator does not know of, and so must report it when releasing the
  /// lease. Debt that came with the grant is not reported back, because debt does not age while it is in a message, and
  /// might never be settled if nodes kept passing it on.
  private var hasNewDebt = false
  /// The end of the latest `Retry-After`.
  private(set) var pausedUntil = Instant.zero
  /// Since when the key has had no claims. Nil while it has any.
  private var idleSince: Instant?
  /// When the earliest of the timers that `HostGate` has set for this key fires.
  private var alarm = Instant.distantFuture

  init(_ key: TaskKey) { self.key = key }

  mutating func withMeter<Result>(_ scope: Claim.Scope, _ body: (inout Meter) -> Result) -> Result {
    scope == .task ? body(&tasks) : body(&requests)
  }

  mutating func pause(until end: Instant) { pausedUntil = max(pausedUntil, end) }

  /// Returns why queued claims are waiting.
  func holdReason(at now: Instant) -> HoldReason {
    requests.isHostDown ? .hostDown : pausedUntil > now ? .backoff : .limit
  }

  /// Returns the wait that the host itself has asked for, by `Retry-After` or an exhausted quota, if any.
  func hostHold(under limit: TaskLimit, at now: Instant) -> HostHold? {
    // Only an adaptive limit obeys the host's quota.
    let quotaEnd = limit.isAuto ? requests.quotaAvailableAt : .zero
    let end = max(pausedUntil, quotaEnd)
    return end > now ? HostHold(cause: quotaEnd > pausedUntil ? .quota : .retryAfter, remaining: end - now) : nil
  }

  /// Returns a request that has worked before and can test whether the host is up, unless a long `Retry-After` applies.
  func healthCheck(after url: UInt64, at now: Instant) -> HealthCheck? {
    pausedUntil <= now + GateLimits.healthCheckPause ? requests.healthCheck(after: url) : nil
  }

  mutating func apply(_ order: LeaseOrder, at now: Instant) {
    switch order {
    case .grant(_, let usage, let debt):
      tenure.granted(at: now)
      remoteUsage = usage
      hasNewDebt = false
      tasks.inheritDebt(debt, at: now)
      requests.inheritDebt(debt, at: now)
    case .recall: tenure.recall()
    case .elsewhere(_, let usage): remoteUsage = usage
    }
  }

  /// Reports the lease or its debt again, at the start of a new session with the coordinator.
  mutating func resync(isValid: Bool, at now: Instant, into effects: inout [HostGate.Effect]) {
    tenure.resync(isValid: isValid)
    reportedUsage = SlotUsage()
    hasNewDebt = true
    if tenure.isHeld {
      effects.append(.report(.hold(key, interval: interval)))
    } else if !debt(at: now).isEmpty {
      // A coordinator that ended during a handover has not passed this debt on.
      release(at: now, into: &effects)
    }
  }

  /// Resumes the claims that the limits allow, and requests or releases the lease as needed.
  ///
  /// - Parameter isValid: whether the node's leases have not expired.
  /// - Returns: when to call this again.
  mutating func advance(isValid: Bool, at now: Instant, into effects: inout [HostGate.Effect]) -> Instant {
    idleSince = tasks.isEmpty && requests.isEmpty ? idleSince ?? now : nil
    let key = key
    let effectsBefore = effects.count
    var conditions = Meter.Conditions(
      hasLease: isValid && tenure.isHeld, remoteSlots: remoteUsage.requests, pausedUntil: pausedUntil)
    let requestOutlook = requests.serve(conditions, at: now) {
      effects.append(.resume(Claim(key: key, scope: .request, id: $0)))
    }
    conditions.remoteSlots = remoteUsage.tasks
    let taskOutlook = tasks.serve(conditions, at: now) {
      effects.append(.resume(Claim(key: key, scope: .task, id: $0)))
    }
    if effects.count > effectsBefore { hasNewDebt = true }
    if !tenure.isHeld, usage != reportedUsage {
      reportedUsage = usage
      effects.append(.report(.usage(key, usage)))
    }
    // If a request waits only for a slot that another node uses, this node still needs the lease now. If a task waits
    // for such a slot, it does not, because the tasks on the other node may need the lease to finish and free the slot.
    let demand = Tenure.Demand(
      neededAt: requestOutlook.waitsForRemoteSlot ? now : min(taskOutlook.needsLeaseAt, requestOutlook.needsLeaseAt),
      waitsForRemoteTask: taskOutlook.waitsForRemoteSlot, isConnecting: tasks.connecting + requests.connecting > 0)
    var wakeup = min(taskOutlook.wakeup, requestOutlook.wakeup)
    switch tenure.next(demand, at: now, wakeup: &wakeup) {
    case .ask: effects.append(.report(.want(key, interval: interval)))
    case .release:
      release(at: now, into: &effects)
      return advance(isValid: isValid, at: now, into: &effects)
    case nil: break
    }
    return wakeup
  }

  /// When the key can be forgotten; nil while it is in use. Unless the node has too many keys (`isCrowded`), it keeps a
  /// lease until its debt is settled, because debt on a node survives a restart of the coordinator.
  @inline(__always) func expiry(isCrowded: Bool) -> Instant? {
    guard let idleSince, !tenure.isAsked else { return nil }
    // Expiries are rounded up so that many keys share one wakeup.
    if isCrowded, !requests.isHostDown { return (idleSince + .milliseconds(1)).roundedUp(toNanoseconds: 100_000_000) }
    return max(idleSince + GateLimits.idleTimeout, pausedUntil, tasks.retainUntil, requests.retainUntil)
      .roundedUp(toNanoseconds: 500_000_000)
  }

  /// Gives the lease back, if this node holds it, before the key is forgotten.
  mutating func close(at now: Instant, into effects: inout [HostGate.Effect]) {
    if tenure.isHeld { release(at: now, into: &effects) }
  }

  /// Records that the key must be woken at `due`. Returns whether the caller must set a timer, because none fires by
  /// then.
  mutating func setAlarm(_ due: Instant) -> Bool {
    defer { alarm = min(alarm, due) }
    return due < alarm
  }

  /// Call when a timer for this key fires. Returns false if the timer is obsolete, because an earlier one has replaced
  /// it.
  mutating func takeAlarm(at now: Instant) -> Bool {
    guard alarm <= now else { return false }
    alarm = .distantFuture
    return true
  }

  private var usage: SlotUsage { SlotUsage(tasks: tasks.slots, requests: requests.slots) }

  /// The time between two starts at the slowest rate in use, or zero without a rate limit.
  private var interval: Duration {
    Duration(secondsClamped: 1 / min(tasks.slowestRate ?? .infinity, requests.slowestRate ?? .infinity))
  }

  private func debt(at now: Instant) -> [PaceMark] {
    var debt: [PaceMark] = []
    tasks.appendDebt(to: &debt, at: now)
    requests.appendDebt(to: &debt, at: now)
    return debt
  }

  private mutating func release(at now: Instant, into effects: inout [HostGate.Effect]) {
    reportedUsage = usage
    effects.append(.report(.release(key, usage, debt: hasNewDebt ? debt(at: now) : [])))
  }
}
