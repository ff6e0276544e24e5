import Clockwork
import Swim
import Testing

@Suite("acking and relaying pings")
struct PingHandlingTests {
  @Test("the ack goes to the source address in the ping, or to the packet's sender if there is none")
  func responseAddress() {
    var lab = Lab(others: 1)
    lab.pass(.seconds(5))
    let named = Ping(sequence: 5, node: "me", source: PingSource(name: "x", address: Lab.address(44)))
    #expect(lab.deliver(.ping(named)).sent.first?.to == Lab.address(44))
    let plain = lab.deliver(.ping(Ping(sequence: 6, node: "")), from: 9).sent
    #expect(plain.first?.to == Lab.address(9))
    #expect(plain.first?.messages.first == .ack(Ack(sequence: 6)))
  }

  @Test("a ping addressed to another member name is not acked")
  func otherName() {
    var lab = Lab(others: 1)
    #expect(lab.deliver(.ping(Ping(sequence: 5, node: "old-me"))) == [.ignored(.pingForAnother)])
    let exchange = Swim.IncomingExchange(number: 4)
    let effects = lab(.streamPingReceived(Ping(sequence: 5, node: "old-me"), exchange: exchange))
    #expect(effects == [.ignored(.pingForAnother), .close(exchange)])
  }

  @Test("a ping on a stream is acked on that stream with the same sequence number")
  func streamPing() {
    var lab = Lab()
    let exchange = Swim.IncomingExchange(number: 4)
    #expect(
      lab(.streamPingReceived(Ping(sequence: 5, node: "me"), exchange: exchange))
        == [.reply(exchange, .ack(Ack(sequence: 5)))])
  }

  @Test(
    "a dead or left member that pings is sent a rate-limited dead message so that it can refute", arguments: [0, 1])
  func backAgain(by accuser: Int) throws {
    var lab = Lab(others: 2)
    // A dead message from the member itself (n1) marks it as left; one from any other member marks it as dead.
    lab.deliver(.dead(Lab.accusation("n1", by: "n\(accuser)")))
    let accusation = Message.dead(Lab.accusation("n1", by: "me"))
    let sent = lab.deliver(.ping(Lab.ping(5, by: 1)), from: 1).sent
    #expect(sent.contains { $0.to == Lab.address(1) && $0.messages.last == accusation })
    #expect(
      !lab.deliver(.ping(Lab.ping(5, by: 1)), from: 1).messages.contains(accusation), "it is told so often at most")
    lab.pass(.seconds(1))
    #expect(!lab.deliver(.ping(Lab.ping(6, by: 2)), from: 2).messages.contains(accusation))
    lab.deliver(.alive(Lab.alive(1, 2)))
    #expect(lab.state("n1") == .alive)
    #expect(!lab.deliver(.ping(Lab.ping(7, by: 1)), from: 1).messages.contains(accusation))
  }

  private static let request = IndirectPing(
    sequence: 900, target: Lab.address(7), node: "n7", wantsNack: true,
    source: PingSource(name: "n1", address: Lab.address(1)))

  /// Delivers an indirect ping request and returns the sequence number of the relayed ping.
  private func ask(_ lab: inout Lab, _ request: IndirectPing = request) throws -> UInt32 {
    let sent = try #require(lab.deliver(.indirectPing(request)).sent.first)
    guard case .ping(let ping) = sent.messages[0] else { throw Unexpected() }
    #expect(sent.to == Lab.address(7))
    #expect(ping.node == "n7")
    #expect(ping.source?.name == "me")
    return ping.sequence
  }

  private struct Unexpected: Error {}

  @Test("a relayed ping has its own sequence number, and the forwarded ack has the requester's and no payload")
  func relay() throws {
    var lab = Lab()
    let sequence = try ask(&lab)
    let effects = lab.deliver(.ack(Ack(sequence: sequence, payload: [1, 2])), from: 7)
    #expect(effects.sent.first?.to == Lab.address(1))
    #expect(effects.messages.first == .ack(Ack(sequence: 900)))
  }

  /// The requester's probe interval ends two probe timeouts after its own ping, which is one timeout after its indirect
  /// ping request. A nack sent only at the timeout would arrive one round trip too late.
  @Test("a relay sends a nack before the probe timeout, and still forwards an ack until that timeout")
  func nack() throws {
    var lab = Lab()
    let sequence = try ask(&lab)
    let happened = lab.pass(.milliseconds(499)).filter {
      if case .send(let messages, _) = $0.effect { messages[0] == .nack(Nack(sequence: 900)) } else { false }
    }
    #expect(happened.map(\.after) == [.milliseconds(400)])
    #expect(lab.deliver(.ack(Ack(sequence: sequence)), from: 7).messages.first == .ack(Ack(sequence: 900)))
    let next = try ask(&lab)
    #expect(lab.pass(.seconds(1)).effects.messages.count { $0 == .nack(Nack(sequence: 900)) } == 1)
    #expect(lab.deliver(.ack(Ack(sequence: next)), from: 7).ignored == [.unknownSequence])
  }

  @Test("a relay sends no nack unless requested, and acks to the packet's sender if the request has no source")
  func bareRequest() throws {
    var lab = Lab()
    var request = Self.request
    request.wantsNack = false
    request.source = nil
    let sequence = try ask(&lab, request)
    #expect(lab.deliver(.ack(Ack(sequence: sequence)), from: 7).sent.first?.to == Lab.address(9))
    _ = try ask(&lab, request)
    #expect(lab.pass(.seconds(1)).effects.messages.allSatisfy { $0 != .nack(Nack(sequence: 900)) })
  }

  @Test("port 0 in the target of an indirect ping means the local gossip port")
  func ownPort() throws {
    var lab = Lab()
    var request = Self.request
    request.target = Lab.address(7).with(port: 0)
    _ = try ask(&lab, request)
  }

  @Test("concurrent relayed pings are limited, with a lower limit for non-members")
  func relayLimit() {
    var lab = Lab(others: 1)
    var stranger = Self.request
    stranger.source = PingSource(name: "n1", address: Lab.address(50))
    // Non-members have a lower limit, so they cannot use up the capacity that members need.
    for _ in 0..<Swim.Limits.maxRelaysForNonMembers { #expect(lab.deliver(.indirectPing(stranger)).ignored.isEmpty) }
    #expect(lab.deliver(.indirectPing(stranger)) == [.ignored(.tooManyRelays)])
    let rest = Swim.Limits.maxRelays - Swim.Limits.maxRelaysForNonMembers
    for _ in 0..<rest { #expect(lab.deliver(.indirectPing(Self.request)).ignored.isEmpty) }
    #expect(lab.deliver(.indirectPing(Self.request)) == [.ignored(.tooManyRelays)])
    lab.pass(.milliseconds(600))
    #expect(lab.deliver(.indirectPing(Self.request)).ignored.isEmpty)
  }
}
