internal import Clockwork
internal import Gate
internal import Loop
internal import Messages

/// The shell of one coordinator's `HostGate`, shared by all event loops.
///
/// A step that need not wait costs a lock and no wakeup. Timers run on the first loop; they fire on a coarse grid, so
/// one wakeup of another loop serves many requests.
/// Guarded by: the lock for `state`, and the first loop for everything else.
final class SharedGate: @unchecked Sendable {
  typealias Effects = [HostGate.Effect]

  private struct State {
    var gate = HostGate()
    var effects = Effects()
    /// By claim.
    var waiting: [Int: GateTicket] = [:]
    var reports: [LeaseReport] = []
  }

  /// What a call leaves to do outside the lock.
  private struct Work {
    var isGranted = false
    var resumed: [GateTicket] = []
    var hasFirstReport = false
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
      for case .want(let key, _) in shared?.takeReports() ?? [] {
        shared?.update { $0.obey(.grant(key, elsewhere: SlotUsage(), debt: []), at: $1, into: &$2) }
      }
    }
    return shared
  }

  func read<Value>(_ body: (borrowing HostGate) -> Value) -> Value { state.withLock { body($0.gate) } }

  func update(_ body: (inout HostGate, Instant, inout Effects) -> Void) {
    perform { state, now in
      body(&state.gate, now, &state.effects)
      return nil
    }
  }

  /// - Parameter body: asks for one step of the claim that it returns.
  /// - Returns: whether the step is granted. If not, the ticket is resumed later, on its loop.
  func step(for ticket: GateTicket, _ body: (inout HostGate, Instant, inout Effects) -> Claim) -> Bool {
    perform { state, now in (body(&state.gate, now, &state.effects), ticket) }
  }

  /// - Returns: whether a failure is due to an outage of the host.
  func leave(_ claim: Claim, _ outcome: HostOutcome, url: UInt64) -> Bool {
    var isExcused = false
    perform { state, now in
      if !state.waiting.isEmpty { state.waiting[claim.id] = nil }
      isExcused = state.gate.leave(claim, outcome, url: url, at: now, into: &state.effects)
      return nil
    }
    return isExcused
  }

  /// Replaces the pending reports with a report of all state.
  func resync() {
    perform { state, now in
      state.reports = []
      state.gate.resync(at: now, into: &state.effects)
      return nil
    }
  }

  func takeReports() -> [LeaseReport] { state.withLock { exchange(&$0.reports, with: []) } }

  @discardableResult
  private func perform(_ body: (inout State, Instant) -> (claim: Claim, ticket: GateTicket)?) -> Bool {
    var work = Work()
    let now = state.withLock { state in
      // Read under the lock, so the machine's time never runs backwards.
      let now = MonotonicClock.now
      let asking = body(&state, now)
      for effect in state.effects {
        switch effect {
        case .resume(let claim) where claim.id == asking?.claim.id: work.isGranted = true
        case .resume(let claim):
          if let ticket = state.waiting.removeValue(forKey: claim.id) { work.resumed.append(ticket) }
        case .wake(let due): work.wakeup = due
        case .report(let report):
          if state.reports.isEmpty { work.hasFirstReport = true }
          state.reports.append(report)
        }
      }
      if !state.effects.isEmpty { state.effects.removeAll(keepingCapacity: true) }
      if let asking, !work.isGranted { state.waiting[asking.claim.id] = asking.ticket }
      return now
    }
    for ticket in work.resumed { ticket.loop.execute { ticket.granted(at: now) } }
    if work.hasFirstReport { loop.execute { [self] in onReports() } }
    if let due = work.wakeup { loop.execute { [self] in wake(at: due) } }
    return work.isGranted
  }

  /// Requests from different loops may arrive out of order, so the earliest wins.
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
