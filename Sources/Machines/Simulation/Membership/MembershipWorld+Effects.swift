import Clockwork
import Swim

/// Performs the effects of the members' `Swim` state machines on the simulated network, and passes their events to the
/// checkers.
///
/// A member is identified by `number`, and `life` distinguishes its processes across restarts. An exchange is one
/// request and response over a stream (TCP connection).
extension MembershipWorld {
  mutating func perform(_ effect: Swim.Effect, of number: Int) {
    switch effect {
    case .send(let messages, let address): send(messages, from: number, to: address)
    case .openPushPull(let exchange, let address, let state):
      open(exchange, from: number, to: address, .pushPull(state))
    case .openStreamPing(let exchange, let address, let ping): open(exchange, from: number, to: address, .ping(ping))
    case .cancel(let exchange): canceledExchanges.insert(exchangeKey(number, nodes[number].life, exchange))
    case .reply(let incoming, .pushPull(let state)):
      respond(incoming, from: number, .bytes(StreamMessage.pushPull(state).encoded))
    case .reply(let incoming, .ack(let ack)): respond(incoming, from: number, .bytes(StreamMessage.ack(ack).encoded))
    case .close(let incoming): respond(incoming, from: number, .failure("closed without an answer"))
    case .wake(let time): wake(number, at: time)
    case .event(let event): report(event, to: number)
    case .ignored: break
    case .left:
      nodes[number].condition = .left
      trace.line(now, "\(nodes[number].name) is gone")
      // A member that has left no longer relays probes. Others may then be too isolated to defend themselves, so
      // recompute which members may be declared dead without failing a check.
      reviewExcuses()
    }
  }

  /// Schedules a member's timer. `time` is on the member's own clock.
  mutating func wake(_ number: Int, at time: Instant) {
    let due = max(nodes[number].clock.worldTime(of: time), now)
    nodes[number].wakeAt = due
    heap.plan(.wake(number, life: nodes[number].life), at: due)
  }

  // MARK: - Datagrams

  private mutating func send(_ messages: [Message], from: Int, to address: Swim.Address) {
    // The injected bug `chatter` makes member 1 send each datagram 40 times.
    for _ in 0..<(fault == .chatter && from == 1 ? 40 : 1) { sendOnce(messages, from: from, to: address) }
  }

  /// Records one datagram, and schedules its deliveries. The network may drop or duplicate it.
  private mutating func sendOnce(_ messages: [Message], from: Int, to address: Swim.Address) {
    let to = VirtualNode.number(of: address)
    let encoded = Packet.encode(messages, within: nodes[from].machine.configuration.payloadBytes)
    recorder.sent(encoded.count, by: from)
    if scenario.isChecked {
      checkers.load.sent(from)
      checkers.packetSizes.sent(messages, as: encoded, by: nodes[from].name)
      trace.packet(now, from, to, encoded, messages)
    }
    guard nodes.indices.contains(to), nodes[to].address == address else { return }
    let input = Swim.Input.datagram(messages, from: nodes[from].address)
    for delay in network.deliveries(from: from, to: to, using: &generator) {
      heap.plan(.input(to, life: nodes[to].life, input), at: now + delay)
    }
  }

  // MARK: - Streams

  /// Opens a stream. Streams lose no data, but cannot be established if packets are blocked in either direction.
  private mutating func open(
    _ exchange: Swim.OutgoingExchange, from: Int, to address: Swim.Address, _ message: StreamMessage
  ) {
    let to = VirtualNode.number(of: address)
    guard nodes.indices.contains(to), network.passes(from: from, to: to), network.passes(from: to, to: from) else {
      return
    }
    let encoded = message.encoded
    recorder.streamed(encoded.count, by: from)
    trace.stream(now, from, to, message)
    let event = Event.connected(from: from, life: nodes[from].life, exchange, to: address, encoded)
    heap.plan(event, at: now + network.connection(using: &generator))
  }

  /// Delivers a stream's request to its target. Does nothing if the opener has exited or canceled the exchange in the
  /// meantime.
  mutating func connected(_ opener: Opener, to address: Swim.Address, _ bytes: [UInt8]) {
    guard nodes[opener.node].life == opener.life, nodes[opener.node].isUp,
      canceledExchanges.remove(exchangeKey(opener.node, opener.life, opener.exchange)) == nil
    else { return }
    let number = VirtualNode.number(of: address)
    guard nodes[number].isUp, nodes[number].address == address else {
      let event = Event.responded(opener.node, life: opener.life, opener.exchange, .failure("connection refused"))
      return heap.plan(event, at: now + network.delay(using: &generator))
    }
    lastIncoming += 1
    openers[lastIncoming] = opener
    let incoming = Swim.IncomingExchange(number: lastIncoming)
    switch Self.decode(bytes) {
    case .pushPull(let state): deliver(.pushPullReceived(state, exchange: incoming), to: number)
    case .ping(let ping): deliver(.streamPingReceived(ping, exchange: incoming), to: number)
    case .ack, .user, .error: preconditionFailure("a machine opened a stream with an answer")
    }
  }

  /// Sends the response to a stream's request back to the opener, unless the network now blocks either direction.
  private mutating func respond(_ incoming: Swim.IncomingExchange, from number: Int, _ response: StreamResponse) {
    guard let opener = openers.removeValue(forKey: incoming.number) else {
      preconditionFailure("\(nodes[number].name) answered stream \(incoming.number) twice")
    }
    guard network.passes(from: number, to: opener.node), network.passes(from: opener.node, to: number) else { return }
    if case .bytes(let bytes) = response { recorder.streamed(bytes.count, by: number) }
    let event = Event.responded(opener.node, life: opener.life, opener.exchange, response)
    heap.plan(event, at: now + network.transfer(using: &generator))
  }

  /// Passes a stream's response to the member that opened it, unless that member has restarted or canceled the
  /// exchange.
  mutating func responseReceived(
    _ number: Int, _ life: Int, _ exchange: Swim.OutgoingExchange, _ response: StreamResponse
  ) {
    guard nodes[number].life == life, canceledExchanges.remove(exchangeKey(number, life, exchange)) == nil else {
      return
    }
    switch response {
    case .failure(let reason): deliver(.exchangeFailed(exchange, reason: reason), to: number)
    case .bytes(let bytes):
      switch Self.decode(bytes) {
      case .pushPull(let state): deliver(.pushPullResponseReceived(exchange, state), to: number)
      case .ack(let ack): deliver(.streamAckReceived(exchange, ack), to: number)
      case .ping, .user, .error: preconditionFailure("a machine answered a stream with a request")
      }
    }
  }

  /// The key of an exchange in the set of canceled exchanges.
  private func exchangeKey(_ number: Int, _ life: Int, _ exchange: Swim.OutgoingExchange) -> [UInt64] {
    [UInt64(number), UInt64(life), exchange.number]
  }

  private static func decode(_ bytes: [UInt8]) -> StreamMessage {
    var decoder = StreamDecoder(readsLabel: true)
    decoder.append(bytes)
    do throws(WireError) {
      guard case .message(let message) = try decoder.next() else {
        preconditionFailure("a machine's stream message is not whole: \(bytes)")
      }
      return message
    } catch {
      preconditionFailure("a machine's stream message cannot be read, \(error): \(bytes)")
    }
  }

  // MARK: - Events

  /// Passes a membership event that member `number` emitted to the trace, the statistics and the checkers.
  private mutating func report(_ event: MemberEvent, to number: Int) {
    if listeners.contains(number) { listenerEvents.append((number, event)) }
    if trace.isEnabled { trace.line(now, "\(nodes[number].name): \(event.summary)") }
    switch event {
    case .joined(let member), .refuted(let member), .left(let member): checkIncarnation(member, by: number)
    case .updated(let member):
      checkIncarnation(member, by: number)
      if let subject = node(named: member.name) { recorder.metaObserved(of: subject, member.meta, at: now) }
    case .suspected(let member):
      recorder.suspicions += 1
      checkIncarnation(member, by: number)
    case .died(let member, _):
      checkIncarnation(member, by: number)
      guard let subject = node(named: member.name) else { return }
      // Skip the check if the member has moved, because declaring its old address dead is correct.
      if scenario.isChecked, member.address == nodes[subject].address {
        checkers.accuracy.died(
          nodes[subject], seenBy: nodes[number], at: now, areConnected: receivesGossip(number, of: subject))
      }
      recorder.died(nodes[subject], seenBy: nodes[number], at: now)
    case .reaped, .nameConflict, .unreachableByDatagram, .versionMismatch, .joinFailing, .joinSucceeded: break
    }
  }

  private mutating func checkIncarnation(_ member: Member, by number: Int) {
    guard scenario.isChecked else { return }
    checkers.incarnations.saw(member, by: nodes[number])
  }

  /// Returns the number of the named member, or nil for a name that exists only in an injected message.
  private func node(named name: String) -> Int? {
    VirtualNode.number(of: name).flatMap { nodes.indices.contains($0) ? $0 : nil }
  }
}
