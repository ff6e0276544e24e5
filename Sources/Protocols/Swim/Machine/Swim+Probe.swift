import Clockwork

/// A failure-detection probe of one member: a direct ping, then indirect pings and a TCP fallback ping. The whole probe
/// lasts at most one probe interval, scaled by the local health multiplier.
struct Probe: Sendable {
  enum Stage: Sendable {
    case direct
    case indirect(nacksExpected: Int, nacksHeard: Int, stream: StreamPing)
  }

  /// The state of the TCP fallback ping.
  enum StreamPing: Sendable, Equatable {
    case none
    case open(Swim.OutgoingExchange)
    case answered
  }

  let sequence: UInt32
  /// A snapshot of the target at the start of the probe. A failed probe suspects this incarnation, so it does not
  /// affect a member that has refuted since.
  let target: Member
  let sentAt: Instant
  var stage = Stage.direct
}

extension Swim {
  mutating func probeTick() {
    guard phase == .running else { return }
    set(.probe, after: configuration.probeInterval)
    if probe == nil { startProbe() } else { probeIsOverdue = true }
  }

  /// Pings the next member in round-robin order. At the end of a round, members that have been dead or left for
  /// `gossipToTheDead` move from the table to the tombstones.
  private mutating func startProbe() {
    probeIsOverdue = false
    let ended = now + (.zero - configuration.gossipToTheDead)
    var forgotten: [Member] = []
    let target = table.nextToProbe(
      using: &generator, isOver: { ($0.state == .dead || $0.state == .left) && $0.since <= ended },
      remove: { forgotten.append($0) })
    for member in forgotten {
      if let unlisted = departed.insert(member) { emit(.event(.forgotten(unlisted))) }
    }
    guard let target else { return }
    let sequence = nextSequence()
    probe = Probe(sequence: sequence, target: target, sentAt: now)
    let ping = Message.ping(Ping(sequence: sequence, node: target.name, source: ownSource))
    if target.state == .suspect, configuration.lifeguard.contains(.buddy) {
      let accusation = Accusation(incarnation: target.incarnation, node: target.name, from: me.name)
      emit(.send([ping, .suspect(accusation)], to: target.address))
    } else {
      send(ping, to: target.address)
    }
    set(.probeTimeout(sequence), after: configuration.probeTimeout)
    set(.probeEnd(sequence), after: selfTrust.scaled(configuration.probeInterval))
  }

  /// Starts the indirect probe after the direct ping timed out, because other members may still reach the target. Also
  /// pings over TCP, which may work where UDP does not.
  mutating func askOthers(_ sequence: UInt32) {
    guard var probe, probe.sequence == sequence, case .direct = probe.stage else { return }
    let target = probe.target
    let relays = table.pick(configuration.indirectChecks, using: &generator) {
      $0.state == .alive && $0.name != target.name
    }
    for relay in relays {
      let request = IndirectPing(
        sequence: sequence, target: target.address, node: target.name, wantsNack: relay.versions.sendsNacks,
        source: ownSource)
      send(.indirectPing(request), to: relay.address)
    }
    var stream = Probe.StreamPing.none
    if target.versions.answersStreamPings {
      let exchange = nextExchange(.streamPing(sequence))
      stream = .open(exchange)
      let ping = Ping(sequence: sequence, node: target.name, source: ownSource)
      emit(.openStreamPing(exchange, to: target.address, ping))
    }
    probe.stage = .indirect(
      nacksExpected: relays.count { $0.versions.sendsNacks }, nacksHeard: 0, stream: stream)
    self.probe = probe
  }

  mutating func hear(_ ack: Ack, from source: Address) {
    if let probe, probe.sequence == ack.sequence {
      if let place = table.place(of: probe.target.name) {
        table[place].member.streamOnlyProbes = 0
        if source == probe.target.address { table[place].member.noteRoundTrip(now - probe.sentAt) }
      }
      finishProbe(trust: -1)
    } else {
      passOn(ack)
    }
  }

  mutating func hear(_ nack: Nack) {
    guard var probe, probe.sequence == nack.sequence,
      case .indirect(let expected, let heard, let stream) = probe.stage
    else { return ignore(.unknownSequence) }
    probe.stage = .indirect(nacksExpected: expected, nacksHeard: heard + 1, stream: stream)
    self.probe = probe
  }

  mutating func streamPingAnswered(_ exchange: OutgoingExchange, _ ack: Ack) {
    guard case .streamPing(let sequence)? = exchanges[exchange] else {
      return exchangeFailed(exchange, "an unexpected response type")
    }
    exchanges[exchange] = nil
    guard var probe, probe.sequence == sequence, ack.sequence == sequence,
      case .indirect(let expected, let heard, _) = probe.stage
    else { return ignore(.unknownSequence) }
    probe.stage = .indirect(nacksExpected: expected, nacksHeard: heard, stream: .answered)
    self.probe = probe
  }

  /// Ends a probe that got no ack over UDP, and suspects the target unless it acked over TCP. Each missed nack raises
  /// the local health multiplier.
  mutating func endProbe(_ sequence: UInt32) {
    guard let probe, probe.sequence == sequence else { return }
    let target = probe.target
    guard case .indirect(let expected, let heard, let stream) = probe.stage else {
      // No indirect probe was started. This happens only if the probe interval is shorter than the probe timeout.
      finishProbe(trust: 1)
      return accuse(target)
    }
    if stream == .answered {
      noteDatagramLoss(target)
      return finishProbe(trust: -1)
    }
    finishProbe(trust: expected > 0 ? max(expected - heard, 0) : 1)
    accuse(target)
  }

  /// Suspects `target` and sends it the suspect message directly. Gossip picks its receivers at random, so one more
  /// lost packet could mean that the suspect never learns of the suspicion.
  private mutating func accuse(_ target: Member) {
    let accusation = Accusation(incarnation: target.incarnation, node: target.name, from: me.name)
    weigh(suspect: accusation)
    guard configuration.lifeguard.contains(.buddy), let place = table.place(of: target.name),
      table[place].member.state == .suspect, table[place].member.incarnation == target.incarnation
    else { return }
    emit(.send([.suspect(accusation)], to: table[place].member.address))
  }

  /// Asks a suspect or dead member to refute directly to the local member.
  ///
  /// A refutation is normally gossiped to random members, which the suspect may be unable to reach. The suspect message
  /// precedes the ping, so that the refutation is piggybacked on the ack.
  mutating func challenge(_ name: String, overStream: Bool) {
    guard let member = accused(name) else { return ignore(.nothingToDo) }
    let accusation = Accusation(incarnation: member.incarnation, node: name, from: me.name)
    let ping = Ping(sequence: nextSequence(), node: name, source: ownSource)
    emit(.send([.suspect(accusation), .ping(ping)], to: member.address))
    if overStream { openChallenge(to: member, isRepeat: false) }
  }

  /// Returns the named member if it is suspect or dead, and otherwise nil.
  func accused(_ name: String) -> Member? {
    guard let place = table.place(of: name) else { return nil }
    let member = table[place].member
    return member.state == .suspect || member.state == .dead ? member : nil
  }

  /// Starts the indirect probe at once if the direct ping could not be sent, because other members or TCP may still
  /// reach the target. Without this, a member at an address that no member can send to would stay alive forever.
  mutating func datagramUnsent(to address: Address) {
    guard let probe, probe.target.address == address, case .direct = probe.stage else { return ignore(.nothingToDo) }
    askOthers(probe.sequence)
  }

  /// Clears the current probe and starts the next one if it is overdue.
  ///
  /// - Parameter trust: the change to the local health multiplier; a positive value means worse health.
  mutating func finishProbe(trust: Int) {
    guard let probe else { return }
    if case .indirect(_, _, .open(let exchange)) = probe.stage, exchanges.removeValue(forKey: exchange) != nil {
      emit(.abandon(exchange))
    }
    selfTrust.change(by: trust)
    self.probe = nil
    if probeIsOverdue, phase == .running { startProbe() }
  }

  private mutating func noteDatagramLoss(_ target: Member) {
    guard let place = table.place(of: target.name) else { return }
    table[place].member.streamOnlyProbes += 1
    guard isTimeToTell(table[place].datagramLossTold) else { return }
    table[place].datagramLossTold = now
    emit(.event(.unreachableByDatagram(table[place].member)))
  }

  /// Returns whether a problem that was last reported at `last` may be reported again, which is once a minute.
  func isTimeToTell(_ last: Instant?) -> Bool { last.map { now - $0 >= Limits.complaintInterval } ?? true }

  mutating func nextSequence() -> UInt32 {
    lastSequence &+= 1
    return lastSequence
  }

  var ownSource: Source { Source(name: me.name, address: me.address) }
}
