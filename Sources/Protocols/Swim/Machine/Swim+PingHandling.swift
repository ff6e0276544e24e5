import Clockwork

/// A pending ping that the local member sent on behalf of another member's indirect probe.
struct RelayedPing: Sendable {
  /// The address of the member that requested the indirect probe.
  let requester: Swim.Address
  /// The requester's name, if its request included one.
  let requesterName: String?
  /// The sequence number of the request, which the forwarded ack or the nack must carry.
  let requestSequence: UInt32
  let wantsNack: Bool
  var isNackSent = false
}

extension Swim {
  /// Acks a ping addressed to the local member.
  mutating func handlePing(_ ping: Ping, from source: Address) {
    // A process that took over the address of a dead member must not ack on its behalf.
    guard ping.node.isEmpty || ping.node == me.name else { return ignore(.pingForAnother) }
    let ack = Message.ack(Ack(sequence: ping.sequence))
    if let deadMessage = deadNotice(ping.source) {
      emit(.send([ack, deadMessage], to: ping.source?.address ?? source))
    } else {
      sendPiggybackingIfMember(ack, to: ping.source?.address ?? source, named: ping.source?.name)
    }
    rejoinIfAlone(at: ping.source)
  }

  /// Returns a dead message about the sender of a ping, to be sent back with the ack, if the local member lists that
  /// sender as dead or left.
  ///
  /// Such a sender has usually restarted, and its new alive message has not reached the local member. The dead message
  /// makes the sender refute at once. With memberlist, the sender stays listed as dead until a push/pull, which can
  /// take 30 seconds.
  ///
  /// - Returns: nil if the sender is not dead or left, or if such a message was sent within the last quarter of a probe
  ///   interval. The rate limit is needed because a member that has left may keep pinging.
  private mutating func deadNotice(_ source: PingSource?) -> Message? {
    guard phase == .running, let source, source.address != nil, let member = member(named: source.name),
      member.state == .dead || member.state == .left,
      deadNoticeSentAt.map({ now - $0 >= configuration.probeInterval / 4 }) ?? true
    else { return nil }
    deadNoticeSentAt = now
    return .dead(Accusation(incarnation: member.incarnation, node: member.name, from: me.name))
  }

  /// Sends `message`, piggybacking broadcasts only if the receiver is a known member.
  ///
  /// Every transmission counts toward a broadcast's retransmit limit, so a non-member that pings continuously could use
  /// up the broadcasts before any member received them. Piggybacking would also allow an amplification attack, in which
  /// a small ping with a spoofed source address causes a full packet to be sent to the victim.
  private mutating func sendPiggybackingIfMember(_ message: Message, to address: Address, named name: String?) {
    guard let name, isMember(name, at: address) else { return emit(.send([message], to: address)) }
    send(message, to: address)
  }

  func isMember(_ name: String, at address: Address) -> Bool {
    table.index(of: name).map { table[$0].member.address == address } ?? false
  }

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

  /// Forwards the ack of a relayed ping to the requester, without its payload. Called for every ack that does not match
  /// the local probe.
  mutating func forwardAck(_ ack: Ack) {
    guard let relay = relays.removeValue(forKey: ack.sequence) else { return ignore(.unknownSequence) }
    sendPiggybackingIfMember(
      .ack(Ack(sequence: relay.requestSequence)), to: relay.requester, named: relay.requesterName)
  }

  /// Handles the timer of a relayed ping: sends a nack if one was requested and not yet sent, and otherwise stops
  /// waiting for the ack.
  ///
  /// A requester that receives neither ack nor nack by the end of its probe interval concludes that it is slow itself,
  /// and raises its local health multiplier. The nack is therefore sent early, at 80% of the probe timeout (Lifeguard,
  /// section IV.A). memberlist waits for the full timeout, but the request is made only halfway through the interval,
  /// so its nack arrives one round trip too late. A healthy requester then raises its multiplier for every real failure
  /// that it detects.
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

  /// Returns `address` with port 0 replaced by the local member's port, which is what port 0 means on the wire.
  func withDefaultPort(_ address: Address) -> Address {
    address.port == 0 ? address.with(port: me.address.port) : address
  }
}
