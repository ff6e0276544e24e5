internal import Clockwork
internal import Gate
internal import Loop
internal import Messages
internal import Net

/// The node's end of the long-polling channel over which one coordinator manages leases. A lease is this node's
/// exclusive right to start tasks for one rate-limit key, such as a host.
///
/// Polls carry orders (such as lease grants) to the gate, the node's rate limiter. Responses carry the gate's reports
/// (such as lease requests). A poll is held until the gate has a report, the next poll arrives, or a timer expires.
///
/// Guarded by: the event loop of the `TaskPool`.
final class LeaseSession {
  /// A poll with at least this many orders gets an immediate response, because the coordinator retransmits orders until
  /// they are acknowledged.
  private static let immediateAckThreshold = 64

  private let gate: SharedGate
  private let loop: EventLoop
  /// The session ID, or 0 while there is no session.
  private var id = 0
  /// Makes the channel reliable. It numbers the reports and orders, and retains each report until the coordinator
  /// acknowledges it.
  private var stream = LeaseStream<LeaseReport>()
  /// The poll that is being held, and the timer that ends it.
  private var heldPoll: (exchange: HTTPExchange, timer: LoopTimer)?
  /// When this node last responded to a poll. Nil if the coordinator has closed its connection since then.
  private var respondedAt: Instant?
  /// The `probe` in progress, which checks that the coordinator is alive: the timestamp that the coordinator must echo,
  /// the timeout, and the callbacks.
  private var pendingProbe: (stamp: Int, timer: LoopTimer, waiting: [(Bool) -> Void])?

  init(_ gate: SharedGate, on loop: EventLoop) {
    self.gate = gate
    self.loop = loop
    gate.onReports = { [weak self] in
      guard let self else { return }
      collectReports()
      if stream.hasUnsentItems { endPoll() }
    }
  }

  /// Handles a poll. If the poll continues a session that this node does not know, the response has session ID 0.
  func handlePoll(_ message: LeaseMessage, _ exchange: HTTPExchange) {
    // Each response carries this node's timestamp, which the next poll echoes as `nodeTimestamp`. It is 0 in the first
    // poll of a new session. So an unknown session with a timestamp is one that this node has lost.
    guard message.session != 0, message.session == id || message.nodeTimestamp == 0 else {
      return exchange.respond(json: LeaseMessage(session: 0).bytes)
    }
    if message.session != id { reset(to: message.session) }
    let orders = stream.accept(message.orders, from: message.offset, acknowledging: message.received)
    endPoll()
    gate.update { gate, now, effects in
      for order in orders { gate.apply(order, at: now, into: &effects) }
      // The coordinator echoes this node's latest timestamp, which renews all leases from that time.
      if message.nodeTimestamp > 0 {
        gate.renew(from: .zero + .milliseconds(message.nodeTimestamp), at: now, into: &effects)
      }
    }
    collectReports()
    if let probe = pendingProbe, message.nodeTimestamp >= probe.stamp { endProbe(isActive: true) }
    // Hold the poll only if neither side is waiting for a response. The coordinator waits for the confirmation of
    // `overrides`, its changes to the limits and priority of batches.
    guard pendingProbe == nil, stream.isEmpty, message.overrides.isEmpty,
      message.orders.count < Self.immediateAckThreshold
    else {
      return respond(exchange)
    }
    heldPoll = (exchange, loop.schedule(after: GateLimits.pollTimeout) { [weak self] in self?.endPoll() })
  }

  /// Checks whether the coordinator is still running, by waiting for it to echo a new timestamp. An open connection
  /// proves nothing, because it stays open when the process freezes or its host disappears.
  func probe(_ then: @escaping (_ isActive: Bool) -> Void) {
    guard pendingProbe == nil else {
      pendingProbe?.waiting.append(then)
      return
    }
    let stamp = Self.currentTimestamp
    // Responding delivers the new timestamp. A live coordinator polls again within the timeout after a response.
    endPoll()
    guard let respondedAt, case let deadline = respondedAt + ClaimRequest.probeTimeout, deadline > loop.now else {
      return then(false)
    }
    pendingProbe = (stamp, loop.schedule(at: deadline) { [self] in endProbe(isActive: false) }, [then])
  }

  private func endProbe(isActive: Bool) {
    guard let probe = pendingProbe.take() else { return }
    probe.timer.cancel()
    for then in probe.waiting { then(isActive) }
  }

  /// Ends the session of a coordinator that is gone, so that the gate can discard the state of its rate-limit keys.
  func abandon() { reset(to: 0) }

  /// Switches to another session, and makes the gate report its complete state again.
  private func reset(to session: Int) {
    endPoll()
    id = session
    stream = LeaseStream()
    gate.resync()
  }

  /// Moves the gate's new reports to `stream`. Without a session, they are dropped.
  private func collectReports() {
    for report in gate.takeReports() where id != 0 { stream.append(report) }
  }

  /// Responds to the held poll, if there is one and its connection is still open.
  private func endPoll() {
    guard let (exchange, timer) = heldPoll.take() else { return }
    timer.cancel()
    if exchange.isOpen { respond(exchange) } else { respondedAt = nil }
  }

  private func respond(_ exchange: HTTPExchange) {
    var message = LeaseMessage(session: id)
    message.received = stream.received
    message.offset = stream.offset
    message.reports = stream.nextItems()
    message.nodeTimestamp = Self.currentTimestamp
    respondedAt = loop.now
    exchange.respond(json: message.bytes)
  }

  /// The monotonic time in milliseconds. It is never 0, because 0 means "no timestamp" in a `LeaseMessage`.
  private static var currentTimestamp: Int { max(1, Int(MonotonicClock.now.nanoseconds / 1_000_000)) }
}
