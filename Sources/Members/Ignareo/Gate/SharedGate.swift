internal import Clockwork
internal import Gate
internal import Loop
internal import Messages

/// The thread-safe shell around the `HostGate` state machine, which enforces one coordinator's rate and concurrency
/// limits on this node. All event loops share it.
///
/// A claim is the gate's entry for one task or request, which holds it through a `GateTicket`. A claim passes in two
/// steps: admission to a concurrency slot, and then the start, which the rate limit allows. A lease is the
/// coordinator's permission to start tasks for one rate-limit key, such as a host.
///
/// A step that need not wait costs one lock acquisition and no wakeup. Timers run on the node's first event loop
/// (`loop`). Their deadlines are coarsely rounded, so one wakeup of another loop serves many requests.
///
/// Guarded by: the lock for `state`, and the first loop for everything else.
final class SharedGate: @unchecked Sendable {
  typealias Effects = [HostGate.Effect]

  private struct State {
    var gate = HostGate()
    var effects = Effects()
    /// The tickets that wait for a step, by claim ID.
    var waiting: [Int: GateTicket] = [:]
    /// Messages for the coordinator, such as lease requests, that `takeReports` has not returned yet.
    var reports: [LeaseReport] = []
    /// The standalone gate of `withoutExpiredLeases`, once it was needed.
    var fallback: SharedGate?
  }

  /// The work that a call must do after it releases the lock.
  private struct DeferredWork {
    /// Whether the step that this call requested was granted immediately.
    var isGranted = false
    /// The waiting tickets whose steps this call has granted.
    var resumed: [GateTicket] = []
    /// Whether `reports` was empty before this call added to it, so that `onReports` must be called.
    var hasFirstReport = false
    /// When the state machine wants its timer to fire.
    var wakeup: Instant?
  }

  private let loop: EventLoop
  private let state = Lock(State())
  private var timer: LoopTimer?
  private var timerDue = Instant.distantFuture
  /// Called on the first loop when `takeReports` has something new.
  var onReports: () -> Void = {}

  init(on loop: EventLoop) { self.loop = loop }

  /// A gate without a coordinator, which grants itself every lease.
  static func standalone(on loop: EventLoop) -> SharedGate {
    let shared = SharedGate(on: loop)
    shared.state.withLock { $0.gate = HostGate(leasesExpire: false) }
    shared.onReports = { [weak shared] in
      // Grant each lease request, with no slots in use on other nodes and no earlier starts to make up for.
      for case .want(let key, _) in shared?.takeReports() ?? [] {
        shared?.update { $0.apply(.grant(key, elsewhere: SlotUsage(), debt: []), at: $1, into: &$2) }
      }
    }
    return shared
  }

  /// This gate, or while its leases have expired, a standalone gate that enforces the same limits on this node alone.
  var withoutExpiredLeases: SharedGate {
    state.withLock { state in
      if state.gate.hasValidLeases(at: MonotonicClock.now) { return self }
      let fallback = state.fallback ?? .standalone(on: loop)
      state.fallback = fallback
      return fallback
    }
  }

  func read<Value>(_ body: (borrowing HostGate) -> Value) -> Value { state.withLock { body($0.gate) } }

  /// Passes an input to the state machine, and performs the resulting effects.
  func update(_ body: (inout HostGate, Instant, inout Effects) -> Void) {
    perform { state, now in
      body(&state.gate, now, &state.effects)
      return nil
    }
  }

  /// Requests one step, admission or start, for a ticket's claim.
  ///
  /// - Parameter body: requests the step from the state machine, and returns the claim.
  /// - Returns: whether the step was granted immediately. If not, the ticket is resumed later, on its own event loop.
  func step(for ticket: GateTicket, _ body: (inout HostGate, Instant, inout Effects) -> Claim) -> Bool {
    perform { state, now in (body(&state.gate, now, &state.effects), ticket) }
  }

  /// Releases a claim and records its outcome.
  ///
  /// - Returns: whether the outcome is a failure that was caused by an outage of the host.
  func leave(_ claim: Claim, _ outcome: HostOutcome, url: UInt64) -> Bool {
    var isOutage = false
    perform { state, now in
      if !state.waiting.isEmpty { state.waiting[claim.id] = nil }
      isOutage = state.gate.leave(claim, outcome, url: url, at: now, into: &state.effects)
      return nil
    }
    return isOutage
  }

  /// Replaces the pending reports with reports of the gate's complete state.
  func resync() {
    perform { state, now in
      state.reports = []
      state.gate.resync(at: now, into: &state.effects)
      return nil
    }
  }

  func takeReports() -> [LeaseReport] { state.withLock { exchange(&$0.reports, with: []) } }

  /// Runs `body` under the lock, and then performs the effects that the state machine produced.
  ///
  /// - Parameter body: returns the claim and its ticket if it has requested a step for them.
  /// - Returns: whether that step was granted immediately.
  @discardableResult
  private func perform(_ body: (inout State, Instant) -> (claim: Claim, ticket: GateTicket)?) -> Bool {
    var work = DeferredWork()
    let now = state.withLock { state in
      // Read the clock under the lock, so that the state machine never sees time run backward.
      let now = MonotonicClock.now
      let requester = body(&state, now)
      for effect in state.effects {
        switch effect {
        case .resume(let claim) where claim.id == requester?.claim.id: work.isGranted = true
        case .resume(let claim):
          if let ticket = state.waiting.removeValue(forKey: claim.id) { work.resumed.append(ticket) }
        case .wake(let due): work.wakeup = due
        case .report(let report):
          if state.reports.isEmpty { work.hasFirstReport = true }
          state.reports.append(report)
        }
      }
      if !state.effects.isEmpty { state.effects.removeAll(keepingCapacity: true) }
      if let requester, !work.isGranted { state.waiting[requester.claim.id] = requester.ticket }
      return now
    }
    for ticket in work.resumed { ticket.loop.execute { ticket.granted(at: now) } }
    if work.hasFirstReport { loop.execute { [self] in onReports() } }
    if let due = work.wakeup { loop.execute { [self] in wake(at: due) } }
    return work.isGranted
  }

  /// Schedules the state machine's timer. Wakeup requests from different loops may arrive out of order, so the earliest
  /// deadline wins.
  private func wake(at due: Instant) {
    guard due < timerDue else { return }
    timer?.cancel()
    timerDue = due
    timer = loop.schedule(at: due) { [weak self] in
      guard let self else { return }
      timerDue = .distantFuture
      update { $0.wake(at: $1, into: &$2) }
      if let next = read({ $0.nextWakeup }) { wake(at: next) }
    }
  }
}
