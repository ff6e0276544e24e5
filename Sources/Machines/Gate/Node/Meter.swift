import Clockwork
import Messages

/// Queues and counts either the tasks or the requests of one key (a host or a custom name), under their rate and
/// concurrency limits.
///
/// Each task or request is a claim, which passes two steps. Admission gives it a concurrency slot, after which it finds
/// a connection or process. The start then lets it act. Rate limits pace both steps.
///
/// A claim with a limit needs the key's lease, which the coordinator grants to one node at a time.
struct Meter: Sendable {
  /// The state outside the meter that affects whether claims may proceed.
  struct Conditions {
    var hasLease: Bool
    /// Slots in use on other nodes.
    var remoteSlots: Int
    /// The end of the host's `Retry-After`.
    var pausedUntil: Instant
  }

  /// What the claims that could not be served are waiting for.
  struct Outlook {
    /// The earliest time at which a claim can proceed without any other event.
    var wakeup = Instant.distantFuture
    /// When a claim next needs the lease.
    var needsLeaseAt = Instant.distantFuture
    /// Whether a claim is blocked only by slots that other nodes use.
    var waitsForRemoteSlot = false
  }

  private enum Stage { case awaitingAdmission, admitted, awaitingStart, started }

  private struct ClaimState {
    /// The claim's limit and priority.
    var terms: Claim.Terms
    var stage: Stage
    /// The time of the claim's arrival, and later of its admission.
    var since: Instant
    /// Set at the start of a request with an adaptive limit, which needs it to learn from the outcome.
    var ticket: AdaptiveLimit.Ticket?
  }

  /// The claims that have the same limit.
  private struct Lane {
    let limit: TaskLimit
    /// The claims that have been admitted and have not left.
    var slots = 0
    /// The claims that wait for their admission, and those that wait for their start.
    var admissions = ClaimQueue()
    var starts = ClaimQueue()

    var isEmpty: Bool { slots == 0 && admissions.count == 0 }
    var isLimited: Bool { limit != TaskLimit() }
  }

  private let scope: Claim.Scope
  private var claims: [Int: ClaimState] = [:]
  private var lanes: [Lane] = []
  private var admissionPacer: Pacer
  private var startPacer: Pacer
  /// Applies the limits that are learned from the host's responses (`TaskLimit.isAuto`).
  private var adaptive = AdaptivePacer()
  /// Claims that wait for their admission or their start.
  private var queued = 0
  /// Slots taken by claims that have a limit.
  private(set) var slots = 0
  /// The number of admitted claims that have a rate limit and are still finding their connection or process. They will
  /// need the lease again to start.
  private(set) var connecting = 0

  init(_ scope: Claim.Scope) {
    self.scope = scope
    admissionPacer = Pacer(scope == .task ? .taskAdmission : .requestAdmission)
    startPacer = Pacer(scope == .task ? .taskStart : .requestStart)
  }

  var isEmpty: Bool { claims.isEmpty }
  var isHostDown: Bool { adaptive.isDown }
  var quotaAvailableAt: Instant { adaptive.quotaAvailableAt }
  var slowestRate: Double? { lanes.lazy.compactMap(\.limit.ratePerSecond).min() }
  /// The meter must be kept until this time, or pacing state would be lost.
  var retainUntil: Instant { max(admissionPacer.settledAt, startPacer.settledAt, adaptive.retainUntil) }

  /// Returns a request that has worked before and can test whether the host is up. If the test succeeds, failures are
  /// blamed on their URLs and count as attempts. Returns nil if many claims remain, because one working page must not
  /// cause them all to fail.
  func healthCheck(after url: UInt64) -> HealthCheck? {
    claims.count < GateLimits.maxBrokenURLs ? adaptive.healthCheck(after: url) : nil
  }

  // MARK: Claims

  mutating func enter(_ id: Int, _ terms: Claim.Terms, hasStarted: Bool, at now: Instant) {
    let state = ClaimState(terms: terms, stage: hasStarted ? .started : .awaitingAdmission, since: now)
    claims[id] = state
    account(id, state, by: 1)
  }

  mutating func requestStart(_ id: Int) {
    update(id) { if $0.stage != .awaitingAdmission { $0.stage = .awaitingStart } }
  }

  mutating func change(_ id: Int, to terms: Claim.Terms) { update(id) { $0.terms = terms } }

  /// Removes a claim, and passes its outcome to the adaptive limit. Returns whether a failure is due to an outage of
  /// the host.
  mutating func leave(_ id: Int, _ outcome: HostOutcome, url: UInt64, at now: Instant) -> Bool {
    guard let state = claims.removeValue(forKey: id) else { return false }
    account(id, state, by: -1)
    guard state.stage != .awaitingAdmission, isAdaptive(state.terms.limit) || state.ticket != nil else { return false }
    return adaptive.observe(outcome, ticket: state.ticket, url: url, admittedAt: state.since, at: now)
  }

  private mutating func update(_ id: Int, _ change: (inout ClaimState) -> Void) {
    guard let index = claims.index(forKey: id) else { return }
    var state = claims.values[index]
    account(id, state, by: -1)
    change(&state)
    claims.values[index] = state
    account(id, state, by: 1)
  }

  /// Adds a claim to the queue and the counters of its stage (`delta` is 1), or removes it from them (`delta` is -1).
  private mutating func account(_ id: Int, _ state: ClaimState, by delta: Int) {
    let lane = laneIndex(for: state.terms.limit)
    let entry = ClaimQueue.Entry(id, state.terms)
    if state.stage == .awaitingAdmission || state.stage == .awaitingStart { queued += delta }
    switch state.stage {
    case .awaitingAdmission:
      return delta > 0 ? lanes[lane].admissions.insert(entry) : lanes[lane].admissions.remove(entry)
    case .awaitingStart: if delta > 0 { lanes[lane].starts.insert(entry) } else { lanes[lane].starts.remove(entry) }
    case .admitted: if state.terms.limit.ratePerSecond != nil { connecting += delta }
    case .started: break
    }
    lanes[lane].slots += delta
    if lanes[lane].isLimited { slots += delta }
  }

  /// Returns the index of the lane for this limit, and creates the lane if needed.
  private mutating func laneIndex(for limit: TaskLimit) -> Int {
    // By index, because passing a lane to a closure retains its queues.
    for index in lanes.indices where lanes[index].limit == limit { return index }
    lanes.append(Lane(limit: limit))
    if let rate = limit.ratePerSecond {
      admissionPacer.track(rate)
      startPacer.track(rate)
    }
    updateCeiling()
    return lanes.count - 1
  }

  private func isAdaptive(_ limit: TaskLimit) -> Bool { limit.isAuto && scope == .request }

  /// Bounds the adaptive limit by the highest of the user's limits that are adaptive.
  private mutating func updateCeiling() {
    guard lanes.contains(where: { isAdaptive($0.limit) }) else { return }
    adaptive.setCeiling(highestOf: lanes.map(\.limit).filter(\.isAuto))
  }

  // MARK: Serving

  /// Grants every admission and start that the limits allow now, and calls `granted` with the id of each claim.
  mutating func serve(_ conditions: Conditions, at now: Instant, granted: (Int) -> Void) -> Outlook {
    prune(at: now)
    adaptive.updateSharedState(hasLease: conditions.hasLease, remoteInFlight: conditions.remoteSlots, at: now)
    while queued > 0 {
      var outlook = Outlook()
      guard
        let id = nextReadyClaim(isStart: true, conditions, &outlook, at: now)
          ?? nextReadyClaim(isStart: false, conditions, &outlook, at: now)
      else { return outlook }
      grant(id, at: now)
      granted(id)
    }
    return Outlook()
  }

  /// Drops the lanes and rates that no claim uses.
  private mutating func prune(at now: Instant) {
    if lanes.count > 1, lanes.contains(where: \.isEmpty) {
      lanes.removeAll(where: \.isEmpty)
      updateCeiling()
    }
    guard admissionPacer.hasSeveralRates || startPacer.hasSeveralRates else { return }
    let lanes = lanes
    admissionPacer.prune(at: now) { rate in lanes.contains { $0.limit.ratePerSecond == rate } }
    startPacer.prune(at: now) { rate in lanes.contains { $0.limit.ratePerSecond == rate } }
  }

  /// Returns the id of the highest-priority claim that may start now (`isStart`), or be admitted now. Records in
  /// `outlook` what the first claims of the other lanes wait for.
  private func nextReadyClaim(isStart: Bool, _ conditions: Conditions, _ outlook: inout Outlook, at now: Instant)
    -> Int?
  {
    var best: ClaimQueue.Entry?
    for lane in lanes.indices {
      guard let first = isStart ? lanes[lane].starts.first : lanes[lane].admissions.first else { continue }
      let limit = lanes[lane].limit
      let free = isStart ? .max : freeSlots(in: lane)
      guard free > 0 else {
        if let increase = adaptive.nextIncrease { outlook.wakeup = min(outlook.wakeup, increase) }
        continue
      }
      // An admitted claim already has its slot, so its start needs the lease only if starts are paced.
      let needsLease =
        isStart ? limit.ratePerSecond != nil || isAdaptive(limit) && adaptive.isPacing : lanes[lane].isLimited
      if conditions.hasLease, free <= conditions.remoteSlots {
        outlook.waitsForRemoteSlot = true
        continue
      }
      let (due, rate) = due(limit, isStart: isStart, pausedUntil: conditions.pausedUntil)
      if needsLease { outlook.needsLeaseAt = min(outlook.needsLeaseAt, due) }
      guard conditions.hasLease || !needsLease else { continue }
      if due <= now {
        best = min(best ?? first, first)
      } else {
        outlook.wakeup = min(outlook.wakeup, rate.map { Pace.wakeup(for: due, rate: $0) } ?? due)
      }
    }
    return best?.id
  }

  /// How many more claims the lane may admit, not counting slots in use on other nodes.
  private func freeSlots(in lane: Int) -> Int {
    let limit = lanes[lane].limit
    // Claims that wait for their start hold connections, so their number is capped at a quarter second's worth, or 2.
    if let rate = limit.ratePerSecond, lanes[lane].starts.count >= max(2, Int(rate / 4)) { return 0 }
    let adaptiveSlots = isAdaptive(limit) ? adaptive.concurrency - slots : .max
    guard let own = limit.concurrency else { return adaptiveSlots }
    // Each lane keeps to its own concurrency, and all lanes together keep to the highest.
    var highest = own
    for lane in lanes.indices where lanes[lane].isLimited {
      highest = max(highest, lanes[lane].limit.concurrency ?? .max)
    }
    return min(adaptiveSlots, own - lanes[lane].slots, highest - slots)
  }

  /// Returns the earliest time for the next start or admission under this limit, and the rate that applies.
  private func due(_ limit: TaskLimit, isStart: Bool, pausedUntil: Instant) -> (Instant, rate: Double?) {
    var due = limit.ratePerSecond.map { isStart ? startPacer.due(at: $0) : admissionPacer.due(at: $0) } ?? .zero
    // An admitted claim has a connection, so it continues through a pause unless its limit is adaptive.
    if !isStart || isAdaptive(limit) { due = max(due, pausedUntil) }
    guard isAdaptive(limit) else { return (due, limit.ratePerSecond) }
    return (max(due, adaptive.due(isStart: isStart)), adaptive.ratePerSecond ?? limit.ratePerSecond)
  }

  /// Admits or starts a queued claim, depending on its stage, and counts that step against the rate limit.
  private mutating func grant(_ id: Int, at now: Instant) {
    guard let index = claims.index(forKey: id) else { preconditionFailure("claim \(id) is queued after it left") }
    var state = claims.values[index]
    account(id, state, by: -1)
    let limit = state.terms.limit
    if state.stage == .awaitingStart {
      if let rate = limit.ratePerSecond { startPacer.charge(rate, earliest: .zero, at: now) }
      if isAdaptive(limit) { adaptive.start(&state.ticket, timeoutSeconds: state.terms.timeoutSeconds, at: now) }
      state.stage = .started
    } else {
      // A late step is recorded as if it had been on time, within a tolerance (see `Pace`). A task's admission is never
      // backdated to before the task arrived, so idle time earns no burst. All later steps may use the full tolerance,
      // so they rarely wait again.
      let earliest = scope == .task ? state.since : .zero
      if let rate = limit.ratePerSecond { admissionPacer.charge(rate, earliest: earliest, at: now) }
      if isAdaptive(limit) { adaptive.admit(waitingSince: state.since, at: now) }
      state.stage = .admitted
      state.since = now
    }
    claims.values[index] = state
    account(id, state, by: 1)
  }

  // MARK: Debt

  /// Appends the debt: records of the latest admissions and starts, which let the lease's next holder keep to the rate.
  func appendDebt(to debt: inout [PaceMark], at now: Instant) {
    admissionPacer.appendDebt(to: &debt, at: now)
    startPacer.appendDebt(to: &debt, at: now)
  }

  /// Takes over the debt of the lease's previous holder.
  mutating func inheritDebt(_ debt: [PaceMark], at now: Instant) {
    admissionPacer.inheritDebt(debt, at: now)
    startPacer.inheritDebt(debt, at: now)
  }
}
