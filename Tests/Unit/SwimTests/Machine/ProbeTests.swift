import Clockwork
import Swim
import Testing

@Suite("probing")
struct ProbeTests {
  @Test("a single other member is probed in every interval")
  func singleOther() {
    var lab = Lab(others: 1)
    var pings = 0
    for _ in 0..<10 {
      for (_, effect) in lab.pass(.seconds(1)) {
        guard case .send(let messages, _) = effect, case .ping(let ping) = messages[0] else { continue }
        pings += 1
        lab.deliver(.ack(Ack(sequence: ping.sequence)), from: 1)
      }
    }
    #expect(pings == 10)
  }

  @Test("every peer is probed once in each round")
  func rounds() throws {
    var lab = Lab(others: 7)
    for _ in 0..<3 {
      var probed: Set<String> = []
      for _ in 0..<7 {
        let (ping, _) = try lab.passUntilPing()
        probed.insert(ping.node)
        lab.deliver(.ack(Ack(sequence: ping.sequence)), from: 9)
      }
      #expect(probed.count == 7)
    }
  }

  @Test("a ping carries a sequence number starting at 1, the target's name and the source address")
  func pingFields() throws {
    var lab = Lab(others: 1)
    let (ping, address) = try lab.passUntilPing()
    #expect(ping == Ping(sequence: 1, node: "n1", source: PingSource(name: "me", address: Lab.home)))
    #expect(address == Lab.address(1))
  }

  @Test("a direct ack records the round-trip time and ends the probe")
  func roundTrip() throws {
    var lab = Lab(others: 1)
    let (ping, _) = try lab.passUntilPing()
    lab.pass(.milliseconds(30))
    lab.deliver(.ack(Ack(sequence: ping.sequence)), from: 1)
    #expect(lab.swim.member(named: "n1")?.roundTrip == .milliseconds(30))
    #expect(lab.pass(.milliseconds(900)).effects.allSatisfy { if case .openStreamPing = $0 { false } else { true } })
    #expect(lab.state("n1") == .alive)
  }

  @Test("the smoothed round-trip time moves by one eighth of the difference to a new sample")
  func smoothRoundTrip() throws {
    var lab = Lab(others: 1)
    for (delay, shown) in [(8, 8.0), (88, 18), (18, 18)] {
      let (ping, _) = try lab.passUntilPing()
      lab.pass(.milliseconds(delay))
      lab.deliver(.ack(Ack(sequence: ping.sequence)), from: 1)
      #expect(lab.swim.member(named: "n1")?.roundTrip == .milliseconds(shown))
    }
  }

  @Test("a probe timeout sends indirect pings with the same sequence number and a TCP fallback ping")
  func indirect() throws {
    var lab = Lab(others: 5)
    lab.deliver(.alive(Lab.alive(6, versions: Versions(1, 3, 2, 0, 0, 0))))
    let (ping, address) = try lab.passUntilPing()
    let effects = lab.pass(.milliseconds(500)).effects
    let requests = effects.messages.compactMap { if case .indirectPing(let request) = $0 { request } else { nil } }
    #expect(requests.count == 3)
    #expect(requests.allSatisfy { $0.sequence == ping.sequence && $0.node == ping.node && $0.target == address })
    for (messages, to) in effects.sent {
      guard case .indirectPing(let request) = messages[0] else { continue }
      #expect(to != address)
      #expect(request.wantsNack == (to != Lab.address(6)))
    }
    let streams = effects.compactMap { if case .openStreamPing(_, let to, let ping) = $0 { (to, ping) } else { nil } }
    #expect(streams.count == 1)
    #expect(streams.first?.0 == address)
    #expect(streams.first?.1 == ping)
  }

  @Test("a member whose maximum protocol version is below 3 gets no TCP fallback ping")
  func noStream() throws {
    var lab = Lab()
    lab.deliver(.alive(Lab.alive(1, versions: Versions(1, 2, 2, 0, 0, 0))))
    _ = try lab.passUntilPing()
    #expect(lab.pass(.milliseconds(600)).effects.allSatisfy { if case .openStreamPing = $0 { false } else { true } })
  }

  @Test("an indirect ack counts until the probe interval ends, and cancels the TCP fallback ping")
  func relayedResponse() throws {
    var lab = Lab(others: 3)
    let (ping, _) = try lab.passUntilPing()
    lab.pass(.milliseconds(990))
    let effects = lab.deliver(.ack(Ack(sequence: ping.sequence)), from: 8)
    #expect(effects.contains { if case .cancel = $0 { true } else { false } })
    lab.pass(.milliseconds(5))
    #expect(lab.state(ping.node) == .alive)
    #expect(lab.swim.member(named: ping.node)?.roundTrip == nil)
  }

  @Test("a member that does not ack within the probe interval becomes suspect and is notified directly")
  func suspicion() throws {
    var lab = Lab(others: 3)
    let (ping, _) = try lab.passUntilPing()
    let happened = lab.pass(.seconds(1))
    #expect(lab.state(ping.node) == .suspect)
    #expect(lab.swim.member(named: ping.node)?.suspectedBy == ["me"])
    let accusation = Message.suspect(Lab.accusation(ping.node, by: "me"))
    let word = happened.effects.sent.first { $0.messages == [accusation] }
    #expect(word?.to == lab.swim.member(named: ping.node)?.address, "the accused is told at once")
    #expect(happened.last { if case .event(.suspected) = $0.effect { true } else { false } }?.after == .seconds(1))
  }

  @Test("a member that acks only over TCP stays alive, and is reported once as unreachable over UDP")
  func streamResponse() throws {
    var lab = Lab(others: 1)
    var notifications = 0
    for _ in 0..<50 {
      let effects = lab.pass(.milliseconds(100)).effects
      for case .openStreamPing(let exchange, _, let ping) in effects {
        lab(.streamAckReceived(exchange, Ack(sequence: ping.sequence)))
      }
      notifications += effects.events.count { if case .unreachableByDatagram = $0 { true } else { false } }
      #expect(lab.state("n1") == .alive)
    }
    #expect(notifications == 1)
    #expect(lab.swim.localHealthMultiplier == 0)
    #expect(try #require(lab.swim.member(named: "n1")).streamOnlyProbes >= 3)
    lab.deliver(.ack(Ack(sequence: try lab.passUntilPing().ping.sequence)), from: 1)
    #expect(lab.swim.member(named: "n1")?.streamOnlyProbes == 0)
  }

  @Test("an ack over TCP with the wrong sequence number is ignored")
  func wrongStreamResponse() throws {
    var lab = Lab(others: 1)
    let (ping, _) = try lab.passUntilPing()
    let opened = lab.pass(.milliseconds(500)).effects
    let exchange = try #require(
      opened.compactMap { if case .openStreamPing(let exchange, _, _) = $0 { exchange } else { nil } }.first)
    #expect(lab(.streamAckReceived(exchange, Ack(sequence: ping.sequence + 1))).ignored == [.unknownSequence])
    lab.pass(.milliseconds(500))
    #expect(lab.state("n1") == .suspect)
  }

  @Test("a ping to a suspect carries the suspect message and no other broadcast")
  func suspectIsNotified() throws {
    var lab = Lab(others: 1)
    lab.deliver(.suspect(Lab.accusation("n1", by: "n2")))
    let sent = try lab.pass { effect -> [Message]? in
      guard case .send(let messages, _) = effect, case .ping = messages[0] else { return nil }
      return messages
    }.found
    #expect(sent.count == 2)
    #expect(sent.last == .suspect(Lab.accusation("n1", by: "me")))
  }

  @Test("a member that raises its incarnation during a failing probe is not suspected")
  func refutedMeanwhile() throws {
    var lab = Lab(others: 1)
    _ = try lab.passUntilPing()
    lab.pass(.milliseconds(800))
    lab.deliver(.alive(Lab.alive(1, 2)))
    let effects = lab.pass(.milliseconds(200)).effects
    #expect(effects.ignored.contains(.oldIncarnation))
    #expect(lab.state("n1") == .alive)
  }

  @Test("a failed send starts the indirect and TCP pings at once, and the target becomes suspect if none is acked")
  func unsent() throws {
    var lab = Lab(others: 3)
    let (ping, address) = try lab.passUntilPing()
    let effects = lab(.datagramSendFailed(to: address))
    #expect(
      effects.messages.count { if case .indirectPing(let request) = $0 { request.target == address } else { false } }
        == 2)
    #expect(effects.contains { if case .openStreamPing(_, address, ping) = $0 { true } else { false } })
    // Neither a second send failure nor the probe timeout sends the indirect pings again.
    #expect(lab(.datagramSendFailed(to: address)).ignored == [.nothingToDo])
    let asked = lab.pass(.milliseconds(999)).effects.messages
    #expect(asked.allSatisfy { if case .indirectPing = $0 { false } else { true } })
    lab.pass(.milliseconds(1))
    #expect(lab.state(ping.node) == .suspect)
  }

  @Test("a member stays alive if the direct ping cannot be sent but an indirect ack arrives")
  func unsentButRelayed() throws {
    var lab = Lab(others: 3)
    let (ping, address) = try lab.passUntilPing()
    lab(.datagramSendFailed(to: address))
    lab.deliver(.ack(Ack(sequence: ping.sequence)), from: 2)
    lab.pass(.milliseconds(999))
    #expect(lab.state(ping.node) == .alive)
  }

  @Test("an ack or nack with an unknown sequence number is ignored")
  func strangeResponses() {
    var lab = Lab(others: 1)
    #expect(
      lab.deliver(.ack(Ack(sequence: 77)), .nack(Nack(sequence: 77))).ignored == [.unknownSequence, .unknownSequence])
  }
}
