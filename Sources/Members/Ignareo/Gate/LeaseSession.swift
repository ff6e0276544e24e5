internal import Clockwork
internal import Gate
internal import Loop
internal import Messages
internal import Net

/// The node's end of the long-polling channel over which one coordinator manages leases. A lease is this node's
/// exclusive right to start tasks for one rate-limit key, such as a host. `SessionMachine` decides, and this class
/// connects it to the HTTP server and to the gate, the node's rate limiter.
///
/// Guarded by: the event loop of the `TaskPool`.
final class LeaseSession {
  private typealias Machine = SessionMachine<HTTPExchange>

  private let gate: SharedGate
  private let loop: EventLoop
  private var machine = Machine()
  private var timer: LoopTimer?
  /// The callers of `probe` that wait for its result.
  private var probeCallbacks: [(Bool) -> Void] = []

  init(_ gate: SharedGate, on loop: EventLoop) {
    self.gate = gate
    self.loop = loop
    gate.onReports = { [weak self] in self?.passReports() }
  }

  func handlePoll(_ message: LeaseMessage, _ exchange: HTTPExchange) { feed(.poll(exchange, message)) }

  func probe(_ then: @escaping (_ isActive: Bool) -> Void) {
    probeCallbacks.append(then)
    feed(.probe)
  }

  func abandon() { feed(.abandon) }

  private func passReports() { feed(.reports(gate.takeReports())) }

  private func feed(_ input: Machine.Input) {
    var effects: [Machine.Effect] = []
    // After a stall, the loop's cached time would make an old echo pass for a new one.
    let now = MonotonicClock.now
    if machine.heldPoll?.isOpen == false { machine.handle(.pollClosed, at: now, into: &effects) }
    machine.handle(input, at: now, into: &effects)
    for effect in effects {
      switch effect {
      case .respond(let exchange, let message): exchange.respond(json: message.bytes)
      case .resync: gate.resync()
      case .apply(let update):
        gate.update { $0.apply(update, at: $1, into: &$2) }
        passReports()
      case .probeEnded(let isActive): for then in exchange(&probeCallbacks, with: []) { then(isActive) }
      case .wake(let due):
        timer?.cancel()
        // The timer keeps this object alive, so that a probe ends even if the node has forgotten the coordinator.
        timer = loop.schedule(at: due) { self.feed(.wake) }
      }
    }
  }
}
