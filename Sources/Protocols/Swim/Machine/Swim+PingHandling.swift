import Clockwork

/// A pending ping that the local member (`me`) sent for an indirect probe. In an indirect probe, another member (the
/// requester) got no ack from a target, and asks the local member to ping that target and forward the ack.
struct RelayedPing: Sendable {
  /// The address of the member that requested the indirect probe.
  let requester: Swim.Address
  /// The requester's name, if its request included one.
  let requesterName: String?
  /// The sequence number of the requester's `IndirectPing`. The forwarded ack or the nack must carry this number.
  let requestSequence: UInt32
  /// Whether the requester wants a nack, a notice that the target has not acked in time.
  let wantsNack: Bool
  var isNackSent = false
}

extension Swim {
  /// Acks a ping addressed to the local member.
  mutating func handlePing(_ ping: Ping, from source: Address) {
    // Ignore a ping for another name. This process may have taken over the address of a dead member, and an ack would
    // make that member look alive.
    guard ping.node.isEmpty || ping.node == me.name else { return ignore(.pingForAnother) }
    let ack = Message.ack(Ack(sequence: ping.sequence))
    if let deadMessage = makeDeadNoticeIfDue(ping.source) {
      emit(.send([ack, deadMessage], to: ping.source?.address ?? source))
    } else {
      sendPiggybackingIfMember(ack, to: ping.source?.address ?? source, named: ping.source?.name)
    }
    rejoinIfAlone(at: ping.source)
  }

  /// Returns a dead message about the sender of a ping, if the local member lists that sender as dead or left. The
  /// caller sends the message back with the ack. Records the time in `deadNoticeSentAt`.
  ///
  /// Such a sender has usually restarted, and its new alive message has not reached the local member. The dead message
  /// makes the sender refute (announce that it is alive) at once. memberlist sends no such message, so there the sender
  /// stays listed as dead until a push/pull (an exchange of member lists over TCP), which can take 30 seconds.
  ///
  /// - Returns: nil if the sender is not dead or left, or if such a message was sent to any member within the last
  ///   quarter of a probe interval. The rate limit is needed because a member that has left may keep pinging.
  private mutating func makeDeadNoticeIfDue(_ source: PingSource?) -> Message? {
    guard phase == .running, let source, source.address != nil, let member = member(named: source.name),
      member.state == .dead || member.state == .left,
      deadNoticeSentAt.map({ now - $0 >= configuration.probeInterval / 4 }) ?? true
    else { return nil }
    deadNoticeSentAt = now
    return .dead(SuspectOrDead(incarnation: member.incarnation, node: member.name, from: me.name))
  }

  /// Sends `message`. If the receiver is a known member, also piggybacks queued broadcasts (gossip) on it.
  ///
  /// Non-members get no broadcasts, for two reasons. Each broadcast is sent a limited number of times, so a non-member
  /// that pings continuously could use up those transmissions before any member received one. Piggybacking would also
  /// allow an amplification attack, in which a small ping with a spoofed source address causes a full packet to be sent
  /// to the victim.
  private mutating func sendPiggybackingIfMember(_ message: Message, to address: Address, named name: String?) {
    guard let name, isMember(name, at: address) else { return emit(.send([message], to: address)) }
    send(message, to: address)
  }

  func isMember(_ name: String, at address: Address) -> Bool {
    table.index(of: name).map { table[$0].member.address == address } ?? false
  }

  /// Acks a ping that arrived over TCP. `exchange` identifies the stream to respond on.
  mutating func streamPingReceived(_ ping: Ping, _ exchange: IncomingExchange) {
    guard ping.node.isEmpty || ping.node == me.name else {
      ignore(.pingForAnother)
      return emit(.close(exchange))
    }
    emit(.reply(exchange, .ack(Ack(sequence: ping.sequence))))
  }

  /// Serves an indirect probe by pinging its target on the requester's behalf.
  mutating func handleIndirectPing(_ request: IndirectPing, from source: Address) {
    let requester = request.source?.address ?? source
    let isFromMember = request.source.map { isMember($0.name, at: requester) } ?? false
    // Non-members have a lower limit, so that they cannot use up the relay capacity that members need.
    guard relays.count < (isFromMember ? Limits.maxRelays : Limits.maxRelaysForNonMembers) else {
      return ignore(.tooManyRelays)
    }
    let sequence = nextSequence()
    relays[sequence] = RelayedPing(
      requester: requester, requesterName: request.source?.name, requestSequence: request.sequence,
      wantsNack: request.wantsNack)
    let target = withDefaultPort(request.target)
    sendPiggybackingIfMember(
      .ping(Ping(sequence: sequence, node: request.node, source: localSource)), to: target, named: request.node)
    schedule(.relayTimeout(sequence), after: request.wantsNack ? nackDelay : configuration.probeTimeout)
  }

  /// Forwards the ack of a relayed ping to the requester, dropping the ack's payload. Called for every ack that does
  /// not belong to the local member's own probe.
  mutating func forwardAck(_ ack: Ack) {
    guard let relay = relays.removeValue(forKey: ack.sequence) else { return ignore(.unknownSequence) }
    sendPiggybackingIfMember(
      .ack(Ack(sequence: relay.requestSequence)), to: relay.requester, named: relay.requesterName)
  }

  /// Handles the timer of a relayed ping. If the requester wants a nack, the timer fires twice: first to send the nack,
  /// then to stop waiting for the ack. If it wants none, the timer fires once, to stop waiting.
  ///
  /// A requester that receives neither ack nor nack by the end of its probe interval concludes that it is slow itself,
  /// and raises its local health multiplier, which slows its probing. The nack is therefore sent early, at 80% of the
  /// probe timeout (Lifeguard, section IV.A).
  ///
  /// memberlist sends the nack only after the full timeout. With the LAN defaults, that timeout is half the probe
  /// interval, and the requester has already spent the first half on its direct ping. The nack thus arrives one round
  /// trip too late, and a healthy requester raises its multiplier for every real failure that it detects.
  mutating func relayTimerFired(_ sequence: UInt32) {
    guard let relay = relays[sequence], relay.wantsNack, !relay.isNackSent else {
      relays[sequence] = nil
      return
    }
    relays[sequence]!.isNackSent = true
    sendPiggybackingIfMember(
      .nack(Nack(sequence: relay.requestSequence)), to: relay.requester, named: relay.requesterName)
    schedule(.relayTimeout(sequence), after: configuration.probeTimeout - nackDelay)
  }

  private var nackDelay: Duration { configuration.probeTimeout * 4 / 5 }

  /// Returns `address`, with the local member's port substituted if its port is 0. On the wire, port 0 stands for the
  /// receiver's own port.
  func withDefaultPort(_ address: Address) -> Address {
    address.port == 0 ? address.with(port: me.address.port) : address
  }
}
