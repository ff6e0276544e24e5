internal import Clockwork
internal import Gate
internal import Loop
internal import Messages

/// One claim at a `SharedGate`, as the event loop that waits for it sees it.
///
/// Guarded by: the thread of `loop`.
final class GateTicket: @unchecked Sendable {
  let loop: EventLoop
  let key: TaskKey
  private(set) var terms: Claim.Terms
  private let gate: SharedGate
  private var claim: Claim?
  private var resume: (() -> Void)?
  private var isStarting = false
  private var startGrantedAt: Instant?
  /// Doubles whenever a start goes stale, so a loop that always lags still makes progress.
  private var leniency = 1

  init(_ key: TaskKey, _ terms: Claim.Terms, at gate: SharedGate, on loop: EventLoop) {
    (self.key, self.terms, self.gate, self.loop) = (key, terms, gate, loop)
  }

  var hostHold: HostHold? { gate.read { $0.hostHold(key, under: terms.limit, at: MonotonicClock.now) } }

  /// A ticket with which another loop can wait for this claim's start. This one still has to `leave`.
  func delegate(to loop: EventLoop) -> GateTicket {
    let ticket = GateTicket(key, terms, at: gate, on: loop)
    ticket.claim = claim
    return ticket
  }

  /// If this returns false, `resume` is called once the claim is admitted.
  func admit(_ scope: Claim.Scope, orResume resume: @escaping () -> Void) -> Bool {
    let isGranted = gate.step(for: self) {
      let claim = $0.enter(key, scope, terms, at: $1, into: &$2)
      self.claim = claim
      return claim
    }
    if !isGranted { self.resume = resume }
    return isGranted
  }

  func countRunningTask() { gate.update { claim = $0.enter(key, .task, terms, hasStarted: true, at: $1, into: &$2) } }

  /// Whether the caller may act right now. If not, `retry` is called when it should ask again.
  func start(orRetry retry: @escaping () -> Void) -> Bool {
    let validity = HostGate.startValidity(terms.limit)
    guard let claim, validity != nil || terms.limit.isAuto && claim.scope == .request else { return true }
    if let grantedAt = startGrantedAt.take() {
      guard let validity, MonotonicClock.now - grantedAt > validity * leniency else { return true }
      leniency *= 2
    }
    let isGranted = gate.step(for: self) {
      $0.start(claim, at: $1, into: &$2)
      return claim
    }
    if !isGranted { (resume, isStarting) = (retry, true) }
    return isGranted
  }

  func granted(at moment: Instant) {
    if isStarting { startGrantedAt = moment }
    resume.take()?()
  }

  func change(to terms: Claim.Terms) {
    guard terms != self.terms else { return }
    self.terms = terms
    if let claim { gate.update { $0.change(claim, to: terms, at: $1, into: &$2) } }
  }

  /// - Returns: whether a failure is due to an outage of the host.
  @discardableResult
  func leave(_ outcome: HostOutcome = .abandoned, url: UInt64 = 0) -> Bool {
    resume = nil
    return claim.take().map { gate.leave($0, outcome, url: url) } ?? false
  }
}
