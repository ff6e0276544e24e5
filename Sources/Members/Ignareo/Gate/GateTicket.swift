internal import Clockwork
internal import Gate
internal import Loop
internal import Messages

/// A handle through which one event loop waits at a `SharedGate`, the node's rate and concurrency limiter.
///
/// The ticket wraps a `Claim`, the gate's entry for one task or request. A claim passes in two steps. Admission gives
/// it a concurrency slot. The start, which it requests once it has a connection or worker process, lets it proceed.
///
/// Guarded by: the thread of `loop`.
final class GateTicket: @unchecked Sendable {
  let loop: EventLoop
  /// The rate-limit key: a host or a custom key.
  let key: TaskKey
  /// The claim's limit, priority and queue position.
  private(set) var terms: Claim.Terms
  private let gate: SharedGate
  private var claim: Claim?
  /// Called when the gate grants the step that this ticket waits for.
  private var resume: (() -> Void)?
  /// Whether the ticket has had to wait for a start, as opposed to admission.
  private var isStarting = false
  /// When the gate granted a start that the ticket had waited for. Nil once `start` has seen the grant.
  private var startGrantedAt: Instant?
  /// Multiplies the time for which a granted start stays valid. It doubles whenever a grant expires unused, so that an
  /// event loop that always lags still makes progress.
  private var validityFactor = 1

  init(_ key: TaskKey, _ terms: Claim.Terms, at gate: SharedGate, on loop: EventLoop) {
    self.key = key
    self.terms = terms
    self.gate = gate
    self.loop = loop
  }

  /// The wait that the host itself currently imposes with `Retry-After` or a quota, if any.
  var hostHold: HostHold? { gate.read { $0.hostHold(key, under: terms.limit, at: MonotonicClock.now) } }

  /// Returns a ticket with which another event loop can wait for this claim's start. The owner of the original ticket
  /// must still call `leave`.
  func delegate(to loop: EventLoop) -> GateTicket {
    let ticket = GateTicket(key, terms, at: gate, on: loop)
    ticket.claim = claim
    return ticket
  }

  /// Requests admission and returns whether it was granted immediately. If not, `resume` is called once the claim is
  /// admitted.
  func admit(_ scope: Claim.Scope, orResume resume: @escaping () -> Void) -> Bool {
    let isGranted = gate.step(for: self) {
      let claim = $0.enter(key, scope, terms, at: $1, into: &$2)
      self.claim = claim
      return claim
    }
    if !isGranted { self.resume = resume }
    return isGranted
  }

  /// Counts a task that is already running toward the limit, without waiting.
  func countRunningTask() { gate.update { claim = $0.enter(key, .task, terms, hasStarted: true, at: $1, into: &$2) } }

  /// Requests the start and returns whether the caller may proceed now. If not, `retry` is called when the caller
  /// should ask again.
  func start(orRetry retry: @escaping () -> Void) -> Bool {
    // How long a granted start may remain unused. It is nil if there is no rate limit.
    let validity = HostGate.startValidity(terms.limit)
    // Only a rate limit, or an adaptive limit (`isAuto`, which follows the host's responses) on a request, can delay a
    // start.
    guard let claim, validity != nil || terms.limit.isAuto && claim.scope == .request else { return true }
    if let grantedAt = startGrantedAt.take() {
      // Use the earlier grant unless it has expired. Expiry keeps a stalled loop from sending a burst of requests.
      guard let validity, MonotonicClock.now - grantedAt > validity * validityFactor else { return true }
      validityFactor *= 2
    }
    let isGranted = gate.step(for: self) {
      $0.start(claim, at: $1, into: &$2)
      return claim
    }
    if !isGranted {
      resume = retry
      isStarting = true
    }
    return isGranted
  }

  /// Called on `loop` when the gate has granted the step that this ticket waited for.
  func granted(at moment: Instant) {
    if isStarting { startGrantedAt = moment }
    resume.take()?()
  }

  func change(to terms: Claim.Terms) {
    guard terms != self.terms else { return }
    self.terms = terms
    if let claim { gate.update { $0.change(claim, to: terms, at: $1, into: &$2) } }
  }

  /// Releases the claim and reports its outcome to the gate.
  ///
  /// - Parameter url: a hash that identifies the requested URL, so that one broken page is not mistaken for an outage.
  /// - Returns: whether the outcome is a failure that was caused by an outage of the host.
  @discardableResult
  func leave(_ outcome: HostOutcome = .abandoned, url: UInt64 = 0) -> Bool {
    resume = nil
    return claim.take().map { gate.leave($0, outcome, url: url) } ?? false
  }
}
