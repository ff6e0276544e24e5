import Clockwork
import Swim
import Testing

@Suite("alive, suspect and dead messages about the local member")
struct RefuteTests {
  private func refutation(_ lab: inout Lab) -> Alive? {
    for case .alive(let claim) in lab.pass(.seconds(1)).news(of: "me") { return claim }
    return nil
  }

  @Test(
    "a suspect or dead message about the local member is refuted with a higher incarnation",
    arguments: [(1, 2), (5, 6)])
  func accused(_ claimed: UInt32, _ response: UInt32) {
    for isDeath in [true, false] {
      var lab = Lab(others: 1)
      let claim = Lab.accusation("me", by: "n1", claimed)
      lab.deliver(isDeath ? .dead(claim) : .suspect(claim))
      #expect(lab.swim.me.incarnation == response)
      #expect(refutation(&lab)?.incarnation == response)
    }
  }

  @Test("an already refuted suspect or dead message gets a direct alive reply only if its originator sent it")
  func enlightened() {
    var lab = Lab(others: 2)
    lab.deliver(.suspect(Lab.accusation("me", by: "n1", 5)))
    let me = lab.swim.me
    let claim = Alive(incarnation: 6, node: "me", address: Lab.home, meta: [], versions: me.versions)
    for message in [Message.suspect(Lab.accusation("me", by: "n1", 5)), .dead(Lab.accusation("me", by: "n1", 5))] {
      #expect(lab.deliver(message, from: 1) == [.ignored(.oldIncarnation), .send([.alive(claim)], to: Lab.address(1))])
    }
    // Neither a member that only forwards the message nor a non-member gets a reply. Otherwise a sender could direct
    // the local member's packets to any target.
    for number in [2, 9] {
      let effects = lab.deliver(.suspect(Lab.accusation("me", by: "n1", 5)), from: number)
      #expect(effects == [.ignored(.oldIncarnation)])
    }
    #expect(lab.deliver(.suspect(Lab.accusation("me", by: "n9", 5)), from: 9).sent.isEmpty)
  }

  @Test("a dead message with an old incarnation is ignored")
  func oldAccusation() {
    var lab = Lab(others: 1)
    lab.deliver(.suspect(Lab.accusation("me", by: "n1", 5)))
    #expect(lab.deliver(.dead(Lab.accusation("me", by: "n1", 5))) == [.ignored(.oldIncarnation)])
  }

  @Test("an alive message from before a restart is refuted, and an echo of the current one is ignored")
  func earlierLife() {
    var lab = Lab(others: 1)
    var claim = Alive(incarnation: 1, node: "me", address: Lab.home, meta: [], versions: .memberlistDefault)
    #expect(lab.deliver(.alive(claim)) == [.ignored(.alreadyKnown)])
    claim.meta = [1]
    lab.deliver(.alive(claim))
    #expect(lab.swim.me.incarnation == 2)
    claim.incarnation = 20
    lab.deliver(.alive(claim))
    #expect(lab.swim.me.incarnation == 21)
    #expect(lab.swim.me.meta == [])
  }

  @Test("an alive message with the local name and another address is a name conflict and is not refuted")
  func conflict() {
    var lab = Lab(others: 1)
    let claim = Alive(incarnation: 9, node: "me", address: Lab.address(70), meta: [], versions: .memberlistDefault)
    let conflict = MemberEvent.nameConflict(name: "me", existing: Lab.home, conflicting: Lab.address(70))
    #expect(lab.deliver(.alive(claim)) == [.ignored(.nameConflict), .event(conflict)])
    #expect(lab.swim.me.incarnation == 1)
  }

  @Test("a member listed as dead at another address announces itself again once its name can be reclaimed")
  func claimedAgain() throws {
    var lab = Lab(.lan.withNameReclaim, others: 2)
    lab.pass(.seconds(1))
    func respond(_ address: Swim.Address) -> PushPull {
      PushPull(
        isJoin: false,
        states: [
          PushPull.State(
            name: "me", address: address, meta: [], incarnation: 1, state: .dead, versions: .memberlistDefault)
        ])
    }
    func claims(_ happened: [(after: Duration, effect: Swim.Effect)]) -> [Duration] {
      happened.filter { if case .openPushPull(_, _, let state) = $0.effect { !state.isJoin } else { false } }.map(
        \.after)
    }
    let exchange = Swim.IncomingExchange(number: 1)
    for _ in 1...3 { lab(.pushPullReceived(respond(Lab.address(70)), exchange: exchange)) }
    let reclaim = lab.swim.configuration.deadNodeReclaimTime
    // Waits until the first refutation is no longer being gossiped.
    lab.pass(reclaim)
    let happened = lab.pass(.seconds(2))
    #expect(
      happened.news(of: "me").contains { if case .alive(let claim) = $0 { claim.address == Lab.home } else { false } })
    #expect(!claims(happened).isEmpty, "it asks whether it is believed")
    // If dead members' names can never be reclaimed, the member does not announce itself again.
    var patient = Lab(.lan, others: 2)
    patient(.pushPullReceived(respond(Lab.address(70)), exchange: exchange))
    patient.pass(reclaim)
    #expect(patient.pass(.seconds(2)).news(of: "me").isEmpty)
  }

  @Test("a suspect message with the maximum incarnation is ignored, and the incarnation never overflows")
  func exhausted() {
    var lab = Lab(others: 1)
    #expect(lab.deliver(.suspect(Lab.accusation("me", by: "n1", .max))) == [.ignored(.incarnationExhausted)])
    lab.deliver(.suspect(Lab.accusation("me", by: "n1", .max - 1)))
    #expect(lab.swim.me.incarnation == .max)
    #expect(lab(.setMeta([1])) == [.ignored(.incarnationExhausted)])
  }

  @Test("a metadata change raises the incarnation and is gossiped; oversized or unchanged metadata is ignored")
  func meta() {
    var lab = Lab(others: 1)
    lab(.setMeta([7]))
    #expect(refutation(&lab)?.meta == [7])
    #expect(lab.swim.me.incarnation == 2)
    #expect(lab(.setMeta([7])) == [.ignored(.alreadyKnown)])
    #expect(lab(.setMeta(Array(repeating: 0, count: 513))) == [.ignored(.tooLarge)])
    #expect(lab.swim.me.meta == [7])
  }

  @Test("before the start, pings and push/pulls are ignored but metadata can be set; a second start is ignored")
  func beforeStart() {
    var lab = Lab(started: false)
    #expect(lab.deliver(.ping(Ping(sequence: 1, node: "me"))) == [.ignored(.notStarted)])
    let exchange = Swim.IncomingExchange(number: 1)
    let effects = lab(.pushPullReceived(PushPull(isJoin: true, states: []), exchange: exchange))
    #expect(effects == [.ignored(.notStarted), .close(exchange)])
    #expect(lab(.setMeta([3])) == [])
    #expect(lab.swim.me.incarnation == 1)
    lab(.start)
    #expect(lab(.start) == [.ignored(.alreadyStarted)])
  }
}
