import Clockwork
import Gate
import Messages

/// Enforces one coordinator's rate and concurrency limits on a simulated node. It runs the production limiter,
/// `HostGate`, and imitates the code around it (`SharedGate` and `LeaseSession`).
///
/// A claim is the limiter's entry for one task or request of a run (an attempt). It is granted in two steps. Admission
/// gives the claim a concurrency slot, and the start lets it proceed under the rate limit.
///
/// Limits apply per key, such as a host. The node grants claims only while it has the key's lease, which is the
/// exclusive right to use those limits. The coordinator sends orders (such as lease grants) in long polls, and the node
/// responds with reports (such as lease requests).
struct VirtualGate {
  enum Output {
    /// The admission or start that the run was waiting for is granted.
    case granted(run: Int)
    /// The caller must call `wake` at this time.
    case wake(Instant)
    case respond(VirtualPoll, LeaseMessage)
    /// The response to this poll is delayed. The caller must call `endPoll` after `GateLimits.pollTimeout`.
    case holds(VirtualPoll)
  }

  private var gate = HostGate()
  /// The run numbers of the waiting claims, by claim ID.
  private var waitingRuns: [Int: Int] = [:]
  /// The ID of the lease session with the coordinator, or 0 if there is none.
  private var sessionID = 0
  /// Numbers the reports and orders, and keeps each report until the coordinator has acknowledged it.
  private var stream = LeaseStream<LeaseReport>()
  private var outputs: [Output] = []
  /// The poll whose response is delayed until there is a report.
  private(set) var heldPoll: VirtualPoll?

  mutating func takeOutputs() -> [Output] { exchange(&outputs, with: []) }

  // MARK: Claims

  /// Creates a claim and requests its admission. If that is not granted at once, `Output.granted` follows later.
  mutating func enter(
    _ key: TaskKey, _ scope: Claim.Scope, _ terms: Claim.Terms, for run: Int, at now: Instant
  ) -> (claim: Claim, isGranted: Bool) {
    var effects: [HostGate.Effect] = []
    let claim = gate.enter(key, scope, terms, at: now, into: &effects)
    return (claim, isGranted(claim, for: run, by: effects, at: now))
  }

  /// Requests the start of an admitted claim.
  ///
  /// - Returns: whether the start is granted at once. If not, `Output.granted` follows later.
  mutating func start(_ claim: Claim, for run: Int, at now: Instant) -> Bool {
    var effects: [HostGate.Effect] = []
    gate.start(claim, at: now, into: &effects)
    return isGranted(claim, for: run, by: effects, at: now)
  }

  /// Releases a claim and records its outcome.
  ///
  /// - Parameter url: identifies the requested URL, so that one broken page is not mistaken for an outage.
  /// - Returns: whether the outcome is a failure caused by an outage of the host. Such a failure does not count against
  ///   the task's attempts.
  mutating func leave(_ claim: Claim, _ outcome: HostOutcome, url: Int, at now: Instant) -> Bool {
    waitingRuns[claim.id] = nil
    var isExcused = false
    update(at: now) { isExcused = $0.leave(claim, outcome, url: UInt64(url), at: now, into: &$1) }
    return isExcused
  }

  /// Delays the key's claims until `end`, as a `Retry-After` header requests.
  mutating func pause(_ key: TaskKey, until end: Instant, at now: Instant) {
    update(at: now) { $0.pause(key, until: end, at: now, into: &$1) }
  }

  /// When the key's `Retry-After` pause ends.
  func pausedUntil(_ key: TaskKey) -> Instant { gate.pausedUntil(key) }

  /// The reason why claims for the key have to wait.
  func holdReason(_ key: TaskKey, at now: Instant) -> HoldReason { gate.holdReason(key, at: now) }

  /// Notifies the limiter that the node is shutting down gracefully.
  mutating func drain(at now: Instant) { update(at: now) { $0.drain(at: now, into: &$1) } }

  /// Handles the gate's timer. Does nothing if the gate has since rescheduled or canceled the wakeup.
  mutating func wake(at now: Instant) {
    if let due = gate.nextWakeup, due <= now { update(at: now) { $0.wake(at: now, into: &$1) } }
  }

  // MARK: The lease session

  /// Applies the orders in a poll. Responds at once if there are reports to deliver, and delays the response if not.
  mutating func handlePoll(_ poll: VirtualPoll, at now: Instant) {
    let message = poll.request.message
    // The first poll of a new session has the timestamp 0, because there is no node timestamp to echo yet. A poll with
    // an unknown session and another timestamp therefore belongs to a session that this node has lost. Session 0 in the
    // response makes the coordinator open a new one.
    guard message.session == sessionID || message.nodeTimestamp == 0 else {
      return outputs.append(.respond(poll, LeaseMessage(session: 0)))
    }
    endPoll(at: now)
    if message.session != sessionID {
      sessionID = message.session
      stream = LeaseStream()
      update(at: now) { $0.resync(at: now, into: &$1) }
    }
    let orders = stream.accept(message.orders, from: message.offset, acknowledging: message.received)
    update(at: now) { gate, effects in
      for order in orders { gate.apply(order, at: now, into: &effects) }
      // The coordinator echoes this node's latest timestamp, which renews all leases from that time.
      if message.nodeTimestamp > 0 {
        gate.renew(from: .zero + .milliseconds(message.nodeTimestamp), at: now, into: &effects)
      }
    }
    self.heldPoll = poll
    if stream.isEmpty { outputs.append(.holds(poll)) } else { endPoll(at: now) }
  }

  /// Responds to the delayed poll, if there is one.
  mutating func endPoll(at now: Instant) {
    guard let poll = heldPoll.take() else { return }
    var message = LeaseMessage(session: sessionID)
    message.received = stream.received
    message.offset = stream.offset
    message.reports = stream.nextItems()
    // In milliseconds, and never 0, which means "no timestamp".
    message.nodeTimestamp = max(1, Int(now.nanoseconds / 1_000_000))
    outputs.append(.respond(poll, message))
  }

  // MARK: Effects

  private mutating func update(at now: Instant, _ body: (inout HostGate, inout [HostGate.Effect]) -> Void) {
    var effects: [HostGate.Effect] = []
    body(&gate, &effects)
    perform(effects, at: now)
  }

  /// Performs `effects`, and returns whether they grant the claim. If they do not, registers the run as waiting.
  private mutating func isGranted(_ claim: Claim, for run: Int, by effects: [HostGate.Effect], at now: Instant) -> Bool
  {
    perform(effects, at: now)
    if effects.contains(.resume(claim)) { return true }
    waitingRuns[claim.id] = run
    return false
  }

  private mutating func perform(_ effects: [HostGate.Effect], at now: Instant) {
    for effect in effects {
      switch effect {
      case .resume(let claim):
        if let run = waitingRuns.removeValue(forKey: claim.id) { outputs.append(.granted(run: run)) }
      case .wake(let due): outputs.append(.wake(due))
      // Reports are dropped while there is no session with the coordinator.
      case .report(let report): if sessionID != 0 { stream.append(report) }
      }
    }
    if stream.hasUnsentItems { endPoll(at: now) }
  }
}
