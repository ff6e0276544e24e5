import Clockwork

/// A failure-detection probe of one member, the target. It starts with a direct ping. If no ack arrives in time, other
/// members (relays) are asked to ping the target, and a fallback ping is sent over TCP. A relay that gets no ack
/// responds with a nack. The whole probe lasts at most one probe interval, scaled by the local health multiplier (the
/// local member's estimate of its own slowness).
///
/// The target of a failed probe becomes suspect. It is declared dead unless it refutes in time, by announcing that it
/// is alive with a higher incarnation number.
struct Probe: Sendable {
  enum Stage: Sendable {
    case direct
    case indirect(nacksExpected: Int, nacksReceived: Int, stream: StreamPing)
  }

  /// The state of the TCP fallback ping: not sent (`none`), sent on the given stream (`open`), or `acked`.
  enum StreamPing: Sendable, Equatable {
    case none
    case open(Swim.OutgoingExchange)
    case acked
  }

  let sequence: UInt32
  /// A snapshot of the target at the start of the probe. If the probe fails, the suspect message carries the
  /// incarnation number of this snapshot. The message is thus ignored if the target has raised its incarnation in the
  /// meantime.
  let target: Member
  let sentAt: Instant
  var stage = Stage.direct
}

extension Swim {
  mutating func probeTick() {
    guard phase == .running else { return }
    schedule(.probe, after: configuration.probeInterval)
    if probe == nil { startProbe() } else { probeIsOverdue = true }
  }

  /// Pings the next member in round-robin order. Once all members have had their turn, also moves members from the
  /// table to the tombstones (the records of former members) if they died or left at least `gossipToTheDeadTime` ago.
  private mutating func startProbe() {
    probeIsOverdue = false
    let reapCutoff = now + (.zero - configuration.gossipToTheDeadTime)
    var expired: [Member] = []
    let target = table.nextToProbe(
      using: &generator, isExpired: { ($0.state == .dead || $0.state == .left) && $0.since <= reapCutoff },
      onRemove: { expired.append($0) })
    for member in expired {
      if let evicted = tombstones.insert(member) { emit(.event(.reaped(evicted))) }
    }
    guard let target else { return }
    let sequence = nextSequence()
    probe = Probe(sequence: sequence, target: target, sentAt: now)
    let ping = Message.ping(Ping(sequence: sequence, node: target.name, source: localSource))
    if target.state == .suspect, configuration.lifeguard.contains(.buddy) {
      let accusation = SuspectOrDead(incarnation: target.incarnation, node: target.name, from: me.name)
      emit(.send([ping, .suspect(accusation)], to: target.address))
    } else {
      send(ping, to: target.address)
    }
    schedule(.probeTimeout(sequence), after: configuration.probeTimeout)
    schedule(.probeDeadline(sequence), after: localHealth.scaled(configuration.probeInterval))
  }

  /// Starts the indirect probe after the direct ping timed out, because other members may still reach the target. Also
  /// pings over TCP, which may work where UDP does not.
  mutating func probeIndirectly(_ sequence: UInt32) {
    guard var probe, probe.sequence == sequence, case .direct = probe.stage else { return }
    let target = probe.target
    let relays = table.randomMembers(configuration.indirectChecks, using: &generator) {
      $0.state == .alive && $0.name != target.name
    }
    for relay in relays {
      let request = IndirectPing(
        sequence: sequence, target: target.address, node: target.name, wantsNack: relay.versions.sendsNacks,
        source: localSource)
      send(.indirectPing(request), to: relay.address)
    }
    var stream = Probe.StreamPing.none
    if target.versions.supportsStreamPings {
      let exchange = registerExchange(.streamPing(sequence))
      stream = .open(exchange)
      let ping = Ping(sequence: sequence, node: target.name, source: localSource)
      emit(.openStreamPing(exchange, to: target.address, ping))
    }
    probe.stage = .indirect(
      nacksExpected: relays.count { $0.versions.sendsNacks }, nacksReceived: 0, stream: stream)
    self.probe = probe
  }

  mutating func handleAck(_ ack: Ack, from source: Address) {
    if let probe, probe.sequence == ack.sequence {
      if let index = table.index(of: probe.target.name) {
        table[index].member.streamOnlyProbes = 0
        if source == probe.target.address { table[index].member.recordRoundTrip(now - probe.sentAt) }
      }
      finishProbe(healthDelta: -1)
    } else {
      forwardAck(ack)
    }
  }

  mutating func handleNack(_ nack: Nack) {
    guard var probe, probe.sequence == nack.sequence,
      case .indirect(let expected, let received, let stream) = probe.stage
    else { return ignore(.unknownSequence) }
    probe.stage = .indirect(nacksExpected: expected, nacksReceived: received + 1, stream: stream)
    self.probe = probe
  }

  mutating func handleStreamAck(_ exchange: OutgoingExchange, _ ack: Ack) {
    guard case .streamPing(let sequence)? = exchanges[exchange] else {
      return exchangeFailed(exchange, "an unexpected response type")
    }
    exchanges[exchange] = nil
    guard var probe, probe.sequence == sequence, ack.sequence == sequence,
      case .indirect(let expected, let received, _) = probe.stage
    else { return ignore(.unknownSequence) }
    probe.stage = .indirect(nacksExpected: expected, nacksReceived: received, stream: .acked)
    self.probe = probe
  }

  /// Ends a probe that got no ack over UDP. If the target acked over TCP, the probe counts as a success. If not, the
  /// target is suspected.
  ///
  /// A relay that cannot reach the target sends a nack. A missing nack suggests that the problem is local, so a failed
  /// probe raises the local health multiplier by 1 for each missing nack. If no nacks were expected, it raises the
  /// multiplier by 1.
  mutating func probeDeadlineReached(_ sequence: UInt32) {
    guard let probe, probe.sequence == sequence else { return }
    let target = probe.target
    guard case .indirect(let expected, let received, let stream) = probe.stage else {
      // No indirect probe was started. This happens only if the probe interval is shorter than the probe timeout.
      finishProbe(healthDelta: 1)
      return raiseSuspicion(target)
    }
    if stream == .acked {
      recordDatagramLoss(target)
      return finishProbe(healthDelta: -1)
    }
    finishProbe(healthDelta: expected > 0 ? max(expected - received, 0) : 1)
    raiseSuspicion(target)
  }

  /// Suspects `target`. If Lifeguard's buddy system (`Lifeguard.buddy`) is enabled, also sends the suspect message
  /// directly to `target`. Gossip picks its receivers at random, so with gossip alone the target might never learn that
  /// it has to refute.
  private mutating func raiseSuspicion(_ target: Member) {
    let accusation = SuspectOrDead(incarnation: target.incarnation, node: target.name, from: me.name)
    apply(suspect: accusation)
    guard configuration.lifeguard.contains(.buddy), let index = table.index(of: target.name),
      table[index].member.state == .suspect, table[index].member.incarnation == target.incarnation
    else { return }
    emit(.send([.suspect(accusation)], to: table[index].member.address))
  }

  /// Asks a suspect or dead member to send its refutation directly to the local member. The request goes over UDP, and
  /// also over TCP if `overStream` is true.
  ///
  /// A refutation is normally gossiped to random members, and the challenged member may be unable to reach those. So
  /// the datagram holds a suspect message followed by a ping. The challenged member refutes the suspect message first,
  /// and then piggybacks the refutation on its ack.
  mutating func challenge(_ name: String, overStream: Bool) {
    guard let member = suspectOrDeadMember(name) else { return ignore(.nothingToDo) }
    let accusation = SuspectOrDead(incarnation: member.incarnation, node: name, from: me.name)
    let ping = Ping(sequence: nextSequence(), node: name, source: localSource)
    emit(.send([.suspect(accusation), .ping(ping)], to: member.address))
    if overStream { openChallenge(to: member, isRepeat: false) }
  }

  /// Returns the named member if it is suspect or dead, and otherwise nil.
  func suspectOrDeadMember(_ name: String) -> Member? {
    guard let index = table.index(of: name) else { return nil }
    let member = table[index].member
    return member.state == .suspect || member.state == .dead ? member : nil
  }

  /// Starts the indirect probe at once if the direct ping could not be sent, because relays or TCP may still reach the
  /// target.
  ///
  /// The probe continues even though the error is local. If it were abandoned, a target whose address no member can
  /// send to would never be suspected, and would be listed as alive forever.
  mutating func datagramSendFailed(to address: Address) {
    guard let probe, probe.target.address == address, case .direct = probe.stage else { return ignore(.nothingToDo) }
    probeIndirectly(probe.sequence)
  }

  /// Clears the current probe and starts the next one if it is overdue.
  ///
  /// - Parameter healthDelta: the change to the local health multiplier; a positive value means worse health.
  mutating func finishProbe(healthDelta: Int) {
    guard let probe else { return }
    if case .indirect(_, _, .open(let exchange)) = probe.stage, exchanges.removeValue(forKey: exchange) != nil {
      emit(.cancel(exchange))
    }
    localHealth.adjust(by: healthDelta)
    self.probe = nil
    if probeIsOverdue, phase == .running { startProbe() }
  }

  /// Records that `target` acked over TCP but not over UDP, and reports that at most once a minute.
  private mutating func recordDatagramLoss(_ target: Member) {
    guard let index = table.index(of: target.name) else { return }
    table[index].member.streamOnlyProbes += 1
    guard isReportDue(table[index].datagramLossReportedAt) else { return }
    table[index].datagramLossReportedAt = now
    emit(.event(.unreachableByDatagram(table[index].member)))
  }

  /// Returns whether a problem may be reported now: `Limits.reportInterval` has passed since its `last` report, or
  /// `last` is nil.
  func isReportDue(_ last: Instant?) -> Bool { last.map { now - $0 >= Limits.reportInterval } ?? true }

  mutating func nextSequence() -> UInt32 {
    lastSequence &+= 1
    return lastSequence
  }

  /// The local member's name and reply address, for the pings that it sends.
  var localSource: PingSource { PingSource(name: me.name, address: me.address) }
}
