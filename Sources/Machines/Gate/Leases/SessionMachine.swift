package import Clockwork
package import Messages

/// A node's side of the lease protocol with one coordinator. A lease is the node's exclusive right to start tasks for
/// one rate-limit key, such as a host.
///
/// The coordinator's long polls carry orders (such as lease grants) to the node's `HostGate`. Responses carry the
/// gate's reports (such as lease requests). A poll is held until the gate has a report, the next poll arrives, or
/// `GateLimits.pollTimeout` has passed. The gate is outside this machine, because several threads share it.
///
/// `Poll` is the caller's handle for a request, which the machine only hands back.
package struct SessionMachine<Poll> {
  package enum Input {
    case poll(Poll, LeaseMessage)
    /// The gate has made these reports.
    case reports([LeaseReport])
    /// The connection of `heldPoll` has closed.
    case pollClosed
    /// Checks whether the coordinator is still running. One `probeEnded` concludes all probes before it.
    case probe
    /// Ends the session of a coordinator that is gone, so that the gate can discard the state of its keys.
    case abandon
    case wake
  }

  package enum Effect {
    case respond(Poll, LeaseMessage)
    /// Discard the gate's pending reports, and call its `resync`.
    case resync
    /// Pass this to the gate's `apply`. Then pass the gate's reports to the machine, even if there are none.
    case apply(LeaseUpdate)
    case probeEnded(isActive: Bool)
    /// Pass `wake` at this time. Replaces the previous wakeup.
    case wake(Instant)
  }

  /// A poll with at least this many orders gets an immediate response, because the coordinator retransmits orders until
  /// they are acknowledged.
  private static var immediateAckThreshold: Int { 64 }

  /// The poll that has no response yet.
  package private(set) var heldPoll: Poll?
  /// When `heldPoll` gets its response, even without a report.
  private var heldUntil = Instant.zero
  /// The session ID, or 0 while there is no session.
  private var id = 0
  /// Numbers the reports and orders, and retains each report until the coordinator acknowledges it.
  private var stream = LeaseStream<LeaseReport>()
  /// When this node last responded to a poll. Nil if the coordinator has closed its connection since then.
  private var respondedAt: Instant?
  /// The probe in progress: the timestamp that the coordinator must echo, and by when.
  private var probe: (stamp: Int, deadline: Instant)?

  package init() {}

  package mutating func handle(_ input: Input, at now: Instant, into effects: inout [Effect]) {
    switch input {
    case .poll(let poll, let message): receive(poll, message, at: now, into: &effects)
    case .reports(let reports):
      for report in reports where id != 0 { stream.append(report) }
      if stream.hasUnsentItems || heldUntil <= now { endPoll(at: now, into: &effects) }
    case .pollClosed:
      heldPoll = nil
      respondedAt = nil
    case .probe: startProbe(at: now, into: &effects)
    case .abandon: reset(to: 0, at: now, into: &effects)
    case .wake:
      if heldUntil <= now { endPoll(at: now, into: &effects) }
      if let probe, probe.deadline <= now { endProbe(isActive: false, into: &effects) }
    }
  }

  private mutating func receive(_ poll: Poll, _ message: LeaseMessage, at now: Instant, into effects: inout [Effect]) {
    // Each response carries this node's timestamp, which the next poll echoes as `nodeTimestamp`. It is 0 in the first
    // poll of a new session. So an unknown session with a timestamp is one that this node has lost.
    guard message.session != 0, message.session == id || message.nodeTimestamp == 0 else {
      return effects.append(.respond(poll, LeaseMessage(session: 0)))
    }
    if message.session != id { reset(to: message.session, at: now, into: &effects) }
    let orders = stream.accept(message.orders, from: message.offset, acknowledging: message.received)
    endPoll(at: now, into: &effects)
    if let probe, message.nodeTimestamp >= probe.stamp { endProbe(isActive: true, into: &effects) }
    // Hold the poll only if neither side is waiting for a response. The coordinator waits for the confirmation of
    // `overrides`, its changes to the limits and priority of batches.
    let canWait =
      probe == nil && stream.isEmpty && message.overrides.isEmpty && message.orders.count < Self.immediateAckThreshold
    heldPoll = poll
    heldUntil = canWait ? now + GateLimits.pollTimeout : now
    if canWait { effects.append(.wake(heldUntil)) }
    let confirmed = message.nodeTimestamp > 0 ? Instant.zero + .milliseconds(message.nodeTimestamp) : nil
    effects.append(.apply(LeaseUpdate(orders: orders, confirmed: confirmed)))
  }

  /// Waits for the coordinator to echo a new timestamp. An open connection proves nothing, because it stays open when
  /// the process freezes or its host disappears.
  private mutating func startProbe(at now: Instant, into effects: inout [Effect]) {
    guard probe == nil else { return }
    // Responding delivers the new timestamp. A live coordinator polls again within the timeout after a response.
    endPoll(at: now, into: &effects)
    guard let respondedAt, case let deadline = respondedAt + ClaimRequest.probeTimeout, deadline > now else {
      return effects.append(.probeEnded(isActive: false))
    }
    probe = (Self.timestamp(of: now), deadline)
    effects.append(.wake(deadline))
  }

  private mutating func endProbe(isActive: Bool, into effects: inout [Effect]) {
    probe = nil
    effects.append(.probeEnded(isActive: isActive))
  }

  /// Switches to another session, and makes the gate report its complete state again.
  private mutating func reset(to session: Int, at now: Instant, into effects: inout [Effect]) {
    endPoll(at: now, into: &effects)
    id = session
    stream = LeaseStream()
    effects.append(.resync)
  }

  /// Responds to the held poll, if there is one.
  private mutating func endPoll(at now: Instant, into effects: inout [Effect]) {
    guard let poll = heldPoll.take() else { return }
    var message = LeaseMessage(session: id)
    message.received = stream.received
    message.offset = stream.offset
    message.reports = stream.nextItems()
    message.nodeTimestamp = Self.timestamp(of: now)
    respondedAt = now
    effects.append(.respond(poll, message))
  }

  /// The time in milliseconds. It is never 0, because 0 means "no timestamp" in a `LeaseMessage`.
  private static func timestamp(of now: Instant) -> Int { max(1, Int(now.nanoseconds / 1_000_000)) }
}

/// A poll's orders and renewal.
package struct LeaseUpdate {
  let orders: ArraySlice<LeaseOrder>
  /// When the node sent the latest response that the coordinator has received. All leases are renewed from that time.
  let confirmed: Instant?
}
