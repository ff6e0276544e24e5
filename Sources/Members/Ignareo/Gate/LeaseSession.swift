internal import Clockwork
internal import Gate
internal import Loop
internal import Messages
internal import Net

/// The node's end of one coordinator's lease channel. It delays the response to a poll until the gate has a report, or
/// until the next poll brings orders.
///
/// Guarded by: the pool's loop.
final class LeaseSession {
  /// So many orders are acknowledged at once, because the coordinator repeats them until then.
  private static let manyOrders = 64

  private let gate: SharedGate
  private let loop: EventLoop
  /// 0 while there is no session.
  private var id = 0
  private var stream = LeaseStream<LeaseReport>()
  private var poll: (exchange: HTTPExchange, timer: LoopTimer)?
  /// When a poll was last given a response; nil if the coordinator has closed its connection since.
  private var respondedAt: Instant?
  private var pendingProbe: (stamp: Int, timer: LoopTimer, waiting: [(Bool) -> Void])?

  init(_ gate: SharedGate, on loop: EventLoop) {
    (self.gate, self.loop) = (gate, loop)
    gate.onReports = { [weak self] in
      guard let self else { return }
      collectReports()
      if stream.hasNews { endPoll() }
    }
  }

  func take(_ message: LeaseMessage, _ exchange: HTTPExchange) {
    guard message.session != 0, message.session == id || message.nodeTimestamp == 0 else {
      return exchange.respond(json: LeaseMessage(session: 0).bytes)
    }
    if message.session != id { reset(to: message.session) }
    let orders = stream.accept(message.orders, from: message.offset, acknowledging: message.received)
    endPoll()
    gate.update { gate, now, effects in
      for order in orders { gate.obey(order, at: now, into: &effects) }
      if message.nodeTimestamp > 0 {
        gate.renew(from: .zero + .milliseconds(message.nodeTimestamp), at: now, into: &effects)
      }
    }
    collectReports()
    if let probe = pendingProbe, message.nodeTimestamp >= probe.stamp { endProbe(isActive: true) }
    guard pendingProbe == nil, stream.isEmpty, message.overrides.isEmpty, message.orders.count < Self.manyOrders else {
      return respond(exchange)
    }
    poll = (exchange, loop.schedule(after: GateLimits.poll) { [weak self] in self?.endPoll() })
  }

  /// Finds out whether the coordinator still runs. An open connection does not show that, because it outlives a frozen
  /// process and a lost machine, so the coordinator has to echo a new stamp.
  func probe(_ then: @escaping (_ isActive: Bool) -> Void) {
    guard pendingProbe == nil else {
      pendingProbe?.waiting.append(then)
      return
    }
    let stamp = Self.stamp
    endPoll()
    guard let respondedAt, case let end = respondedAt + ClaimRequest.probeTimeout, end > loop.now else {
      return then(false)
    }
    pendingProbe = (stamp, loop.schedule(at: end) { [self] in endProbe(isActive: false) }, [then])
  }

  private func endProbe(isActive: Bool) {
    guard let probe = pendingProbe.take() else { return }
    probe.timer.cancel()
    for then in probe.waiting { then(isActive) }
  }

  /// Stops waiting for a coordinator that is gone, so that the gate can forget its keys.
  func abandon() { reset(to: 0) }

  private func reset(to session: Int) {
    endPoll()
    (id, stream) = (session, LeaseStream())
    gate.resync()
  }

  private func collectReports() {
    for report in gate.takeReports() where id != 0 { stream.append(report) }
  }

  private func endPoll() {
    guard let (exchange, timer) = poll.take() else { return }
    timer.cancel()
    if exchange.isOpen { respond(exchange) } else { respondedAt = nil }
  }

  private func respond(_ exchange: HTTPExchange) {
    var message = LeaseMessage(session: id)
    (message.received, message.offset) = (stream.received, stream.offset)
    message.reports = stream.nextItems()
    (message.nodeTimestamp, respondedAt) = (Self.stamp, loop.now)
    exchange.respond(json: message.bytes)
  }

  private static var stamp: Int { max(1, Int(MonotonicClock.now.nanoseconds / 1_000_000)) }
}
