import Clockwork
import Swim
import Testing

@Suite("leaving and reaping")
struct LeaveTests {
  @Test("a leave immediately sends every peer a dead message from and about the local member")
  func goodBye() {
    var lab = Lab(others: 3)
    let sent = lab(.leave).sent
    #expect(Set(sent.map(\.to)) == [Lab.address(1), Lab.address(2), Lab.address(3)])
    #expect(sent.allSatisfy { $0.messages == [.dead(Lab.accusation("me", by: "me"))] })
    #expect(lab.swim.me.state == .left)
  }

  @Test("if UDP is blocked, a leave is sent to a few peers by push/pull and waits for them up to a timeout")
  func onStreams() {
    var lab = Lab(others: 6)
    // Every probed member acks only the TCP fallback ping.
    var unreached: Set<String> = []
    for _ in 0..<150 where unreached.count < 6 {
      for case .openStreamPing(let exchange, _, let ping) in lab.pass(.milliseconds(100)).effects {
        lab(.streamAckReceived(exchange, Ack(sequence: ping.sequence)))
        unreached.insert(ping.node)
      }
    }
    lab.pass(.seconds(1))
    let sent = lab(.leave).compactMap { effect -> (Swim.OutgoingExchange, PushPull)? in
      if case .openPushPull(let exchange, _, let state) = effect { (exchange, state) } else { nil }
    }
    #expect(sent.count == 4)
    #expect(sent.allSatisfy { $0.1.states.first { $0.name == "me" }?.state == .left })
    for (exchange, _) in sent.dropFirst() {
      lab(.pushPullResponseReceived(exchange, PushPull(isJoin: false, states: [])))
    }
    // One peer never responds, so the leave ends at its timeout.
    let happened = lab.pass(.seconds(6))
    let end = happened.first { $0.effect == .left }?.after
    #expect(end! > .seconds(2) && end! <= Swim.Limits.leaveTimeout + .milliseconds(100))
    #expect(happened.effects.contains(.cancel(sent[0].0)))
    #expect(!Lab(others: 6).isSentOnStreams)
  }

  @Test("a leave completes after one to two seconds, and the member still acks pings but sends none")
  func continues() {
    var lab = Lab(others: 3)
    lab(.leave)
    #expect(lab.deliver(.ping(Ping(sequence: 1, node: "me"))).messages.first == .ack(Ack(sequence: 1)))
    let happened = lab.pass(.seconds(6))
    let end = happened.first { $0.effect == .left }?.after
    #expect(end! >= .seconds(1))
    #expect(end! <= .seconds(2))
    #expect(!happened.effects.messages.contains { if case .ping = $0 { true } else { false } })
    #expect(lab.deliver(.ping(Ping(sequence: 2, node: "me"))).messages.first == .ack(Ack(sequence: 2)))
    #expect(lab(.leave) == [.ignored(.leaving)])
  }

  @Test("a leaving member ignores messages about itself, metadata changes and joins")
  func noRefutation() {
    var lab = Lab(others: 3)
    lab(.leave)
    let claim = Alive(incarnation: 9, node: "me", address: Lab.home, meta: [], versions: .memberlistDefault)
    #expect(lab.deliver(.alive(claim)).ignored == [.leaving])
    #expect(lab.deliver(.dead(Lab.accusation("me", by: "n1"))).ignored == [.leaving])
    #expect(lab.deliver(.suspect(Lab.accusation("me", by: "n1"))).ignored == [.leaving])
    #expect(lab.swim.me.incarnation == 1)
    #expect(lab(.setMeta([1])) == [.ignored(.leaving)])
    #expect(lab(.join([Lab.address(9)])) == [.ignored(.leaving)])
  }

  @Test("a leave completes immediately if the member has no peers or has not started")
  func alone() {
    var lab = Lab()
    #expect(lab(.leave) == [.left])
    var idle = Lab(started: false)
    #expect(idle(.leave) == [.left])
  }

  @Test("a member that left still responds to a push/pull, listing itself as left")
  func stateAfterwards() {
    var lab = Lab()
    lab(.leave)
    let exchange = Swim.IncomingExchange(number: 1)
    let effects = lab(.pushPullReceived(PushPull(isJoin: false, states: []), exchange: exchange))
    guard case .reply(_, .pushPull(let state))? = effects.first else {
      Issue.record("no answer but \(effects)")
      return
    }
    #expect(state.states.map(\.state) == [.left])
  }

  @Test("dead and left members are reaped from the push/pull state first, and from the member list after an hour")
  func forgotten() {
    var lab = Lab(others: 3)
    lab.deliver(.dead(Lab.accusation("n1", by: "x")), .dead(Lab.accusation("n2", by: "n2")))
    let exchange = Swim.IncomingExchange(number: 1)
    func sent() -> Set<String> {
      let effects = lab(.pushPullReceived(PushPull(isJoin: false, states: []), exchange: exchange))
      guard case .reply(_, .pushPull(let state))? = effects.first else { return [] }
      return Set(state.states.map(\.name))
    }
    #expect(sent() == ["me", "n1", "n2", "n3"])
    var events: [MemberEvent] = []
    func live(_ seconds: Int) {
      for _ in 0..<seconds {
        for (_, effect) in lab.pass(.seconds(1)) {
          if case .event(let event) = effect { events.append(event) }
          if case .send(let messages, _) = effect, case .ping(let ping) = messages[0] {
            lab.deliver(.ack(Ack(sequence: ping.sequence)), from: 3)
          }
        }
      }
    }
    live(40)
    #expect(sent() == ["me", "n3"])
    #expect(lab.state("n1") == .dead)
    #expect(lab.state("n2") == .left)
    live(3500)
    #expect(lab.swim.members(at: lab.now).count == 4)
    live(150)
    #expect(Set(lab.swim.members(at: lab.now).map(\.name)) == ["me", "n3"])
    #expect(events.count { if case .reaped = $0 { true } else { false } } == 2)
    // Once it is forgotten, the member can rejoin with incarnation 1.
    lab.deliver(.alive(Lab.alive(1)))
    #expect(lab.state("n1") == .alive)
  }
}

extension Lab {
  /// Whether a leave would start a push/pull.
  fileprivate var isSentOnStreams: Bool {
    var lab = self
    return lab(.leave).contains { if case .openPushPull = $0 { true } else { false } }
  }
}
