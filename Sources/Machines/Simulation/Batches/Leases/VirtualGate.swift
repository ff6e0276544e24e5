import Clockwork
import Gate
import Messages

/// One coordinator's production `HostGate` on a virtual node, with what `SharedGate` and `LeaseSession` do around it.
struct VirtualGate {
  enum Output {
    /// A step that the run had to wait for is granted.
    case granted(run: Int)
    case wake(Instant)
    case respond(LeasePoll, LeaseMessage)
    /// Call `endPoll` after `GateLimits.poll`.
    case holds(LeasePoll)
  }

  private var gate = HostGate()
  /// The run of each claim that waits.
  private var waiting: [Int: Int] = [:]
  /// 0 while there is no session.
  private var session = 0
  private var stream = LeaseStream<LeaseReport>()
  private var outputs: [Output] = []
  /// The poll whose response is delayed until there is a report.
  private(set) var poll: LeasePoll?

  mutating func takeOutputs() -> [Output] { exchange(&outputs, with: []) }

  // MARK: Claims

  mutating func enter(
    _ key: TaskKey, _ scope: Claim.Scope, _ terms: Claim.Terms, for run: Int, at now: Instant
  ) -> (claim: Claim, isGranted: Bool) {
    var effects: [HostGate.Effect] = []
    let claim = gate.enter(key, scope, terms, at: now, into: &effects)
    return (claim, isGranted(claim, for: run, by: effects, at: now))
  }

  /// - Returns: whether the start is granted at once.
  mutating func start(_ claim: Claim, for run: Int, at now: Instant) -> Bool {
    var effects: [HostGate.Effect] = []
    gate.start(claim, at: now, into: &effects)
    return isGranted(claim, for: run, by: effects, at: now)
  }

  /// - Returns: whether the gate excuses a failure.
  mutating func leave(_ claim: Claim, _ outcome: HostOutcome, url: Int, at now: Instant) -> Bool {
    waiting[claim.id] = nil
    var isExcused = false
    update(at: now) { isExcused = $0.leave(claim, outcome, url: UInt64(url), at: now, into: &$1) }
    return isExcused
  }

  mutating func pause(_ key: TaskKey, until end: Instant, at now: Instant) {
    update(at: now) { $0.pause(key, until: end, at: now, into: &$1) }
  }

  func pausedUntil(_ key: TaskKey) -> Instant { gate.pausedUntil(key) }

  func holdReason(_ key: TaskKey, at now: Instant) -> HoldReason { gate.holdReason(key, at: now) }

  mutating func drain(at now: Instant) { update(at: now) { $0.drain(at: now, into: &$1) } }

  /// Ignores a timer that a later request has replaced.
  mutating func wake(at now: Instant) {
    if let due = gate.nextWakeup, due <= now { update(at: now) { $0.wake(at: now, into: &$1) } }
  }

  // MARK: The lease session

  mutating func take(_ poll: LeasePoll, at now: Instant) {
    let message = poll.message
    guard message.session == session || message.nodeTimestamp == 0 else {
      return outputs.append(.respond(poll, LeaseMessage(session: 0)))
    }
    endPoll(at: now)
    if message.session != session {
      (session, stream) = (message.session, LeaseStream())
      update(at: now) { $0.resync(at: now, into: &$1) }
    }
    let orders = stream.accept(message.orders, from: message.offset, acknowledging: message.received)
    update(at: now) { gate, effects in
      for order in orders { gate.obey(order, at: now, into: &effects) }
      if message.nodeTimestamp > 0 {
        gate.renew(from: .zero + .milliseconds(message.nodeTimestamp), at: now, into: &effects)
      }
    }
    self.poll = poll
    if stream.isEmpty { outputs.append(.holds(poll)) } else { endPoll(at: now) }
  }

  mutating func endPoll(at now: Instant) {
    guard let poll = poll.take() else { return }
    var message = LeaseMessage(session: session)
    (message.received, message.offset) = (stream.received, stream.offset)
    message.reports = stream.nextItems()
    message.nodeTimestamp = max(1, Int(now.nanoseconds / 1_000_000))
    outputs.append(.respond(poll, message))
  }

  // MARK: Effects

  private mutating func update(at now: Instant, _ body: (inout HostGate, inout [HostGate.Effect]) -> Void) {
    var effects: [HostGate.Effect] = []
    body(&gate, &effects)
    perform(effects, at: now)
  }

  private mutating func isGranted(_ claim: Claim, for run: Int, by effects: [HostGate.Effect], at now: Instant) -> Bool
  {
    perform(effects, at: now)
    if effects.contains(.resume(claim)) { return true }
    waiting[claim.id] = run
    return false
  }

  private mutating func perform(_ effects: [HostGate.Effect], at now: Instant) {
    for effect in effects {
      switch effect {
      case .resume(let claim): if let run = waiting.removeValue(forKey: claim.id) { outputs.append(.granted(run: run)) }
      case .wake(let due): outputs.append(.wake(due))
      case .report(let report): if session != 0 { stream.append(report) }
      }
    }
    if stream.hasNews { endPoll(at: now) }
  }
}
