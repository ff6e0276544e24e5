import Clockwork
import Gate
import Messages

/// Enforces one coordinator's rate and concurrency limits on a simulated node. It performs the effects of the
/// production limiter, `HostGate`, and of the `SessionMachine` that talks to the coordinator.
///
/// A claim is the limiter's entry for one task or request of a run (an attempt). It is granted in two steps. Admission
/// gives the claim a concurrency slot, and the start lets it proceed under the rate limit.
struct VirtualGate {
  typealias Session = SessionMachine<VirtualPoll>

  enum Output {
    /// The admission or start that the run was waiting for is granted.
    case granted(run: Int)
    /// The caller must call `wake` at this time.
    case wake(Instant)
    case respond(VirtualPoll, LeaseMessage)
    /// The caller must wake the session at this time.
    case sessionWake(Instant)
  }

  private var gate = HostGate()
  /// The run numbers of the waiting claims, by claim ID.
  private var waitingRuns: [Int: Int] = [:]
  private var session = Session()
  private var outputs: [Output] = []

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

  /// The poll whose response is delayed until there is a report.
  var heldPoll: VirtualPoll? { session.heldPoll }

  mutating func feedSession(_ input: Session.Input, at now: Instant) {
    var effects: [Session.Effect] = []
    session.handle(input, at: now, into: &effects)
    // A resync is followed by an `apply`, and their reports are passed in together.
    var gateEffects: [HostGate.Effect] = []
    for effect in effects {
      switch effect {
      case .respond(let poll, let message): outputs.append(.respond(poll, message))
      case .resync: gate.resync(at: now, into: &gateEffects)
      case .apply(let update):
        gate.apply(update, at: now, into: &gateEffects)
        perform(gateEffects, at: now)
      case .wake(let due): outputs.append(.sessionWake(due))
      case .probeEnded: break
      }
    }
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
    var reports: [LeaseReport] = []
    for effect in effects {
      switch effect {
      case .resume(let claim):
        if let run = waitingRuns.removeValue(forKey: claim.id) { outputs.append(.granted(run: run)) }
      case .wake(let due): outputs.append(.wake(due))
      case .report(let report): reports.append(report)
      }
    }
    feedSession(.reports(reports), at: now)
  }
}
