import Clockwork
import Swim
import Testing

@Suite("alive, suspect and dead messages about other members")
struct StateTransitionTests {
  @Test("an alive message about an unknown member adds it and is rebroadcast")
  func admitted() {
    var lab = Lab()
    let effects = lab.deliver(.alive(Lab.alive(1, 7, meta: [1, 2])))
    let member = lab.swim.member(named: "n1")
    #expect(effects.events == [.joined(member!)])
    #expect(member?.incarnation == 7)
    #expect(member?.meta == [1, 2])
    #expect(lab.pass(.seconds(1)).news(of: "n1").first == .alive(Lab.alive(1, 7, meta: [1, 2])))
  }

  @Test("an alive message about an unknown member is ignored if its incarnation is 0")
  func zero() {
    var lab = Lab()
    #expect(lab.deliver(.alive(Lab.alive(1, 0))) == [.ignored(.oldIncarnation)])
    #expect(lab.state("n1") == nil)
  }

  @Test(
    "an alive message with invalid protocol versions is ignored, and one without versions is accepted",
    arguments: [
      (Versions(0, 5, 2, 0, 0, 0), false), (Versions(1, 0, 2, 0, 0, 0), false), (Versions(4, 3, 4, 0, 0, 0), false),
      (Versions(6, 9, 6, 0, 0, 0), true), (Versions(1, 5, 2, 2, 5, 5), true), (nil, true),
    ])
  func vectors(_ versions: Versions?, _ isAdmitted: Bool) {
    var lab = Lab()
    lab.deliver(.alive(Lab.alive(1, versions: versions)))
    #expect((lab.state("n1") == .alive) == isAdmitted)
  }

  @Test("an alive message with the same incarnation neither clears a suspicion nor changes metadata")
  func sameIncarnation() {
    var lab = Lab(others: 1)
    lab.deliver(.suspect(Lab.accusation("n1", by: "x")))
    #expect(lab.deliver(.alive(Lab.alive(1, 1, meta: [9]))) == [.ignored(.oldIncarnation)])
    #expect(lab.state("n1") == .suspect)
    #expect(lab.swim.member(named: "n1")?.meta == [])
  }

  @Test("an alive message with a higher incarnation refutes a suspicion, updates metadata or revives a dead member")
  func higher() {
    var lab = Lab(others: 1)
    lab.deliver(.suspect(Lab.accusation("n1", by: "x")))
    let refuted = lab.deliver(.alive(Lab.alive(1, 2, meta: [1]))).events
    #expect(refuted == [.refuted(lab.swim.member(named: "n1")!), .updated(lab.swim.member(named: "n1")!)])
    #expect(lab.deliver(.alive(Lab.alive(1, 3, meta: [1]))).events == [])
    #expect(lab.deliver(.alive(Lab.alive(1, 4, meta: [2]))).events == [.updated(lab.swim.member(named: "n1")!)])
    lab.deliver(.dead(Lab.accusation("n1", by: "x", 4)))
    #expect(lab.deliver(.alive(Lab.alive(1, 4))) == [.ignored(.oldIncarnation)])
    #expect(lab.deliver(.alive(Lab.alive(1, 5))).events == [.joined(lab.swim.member(named: "n1")!)])
  }

  @Test("a suspect or dead message is ignored if the member is unknown or the incarnation is old")
  func oldAccusations() {
    var lab = Lab()
    lab.deliver(.alive(Lab.alive(1, 5)))
    #expect(lab.deliver(.suspect(Lab.accusation("n7", by: "x"))) == [.ignored(.unknownMember)])
    #expect(lab.deliver(.dead(Lab.accusation("n7", by: "x"))) == [.ignored(.unknownMember)])
    #expect(lab.deliver(.suspect(Lab.accusation("n1", by: "x", 4))) == [.ignored(.oldIncarnation)])
    #expect(lab.deliver(.dead(Lab.accusation("n1", by: "x", 4))) == [.ignored(.oldIncarnation)])
    #expect(lab.state("n1") == .alive)
  }

  @Test("a suspect message with a higher incarnation raises the member's known incarnation")
  func higherAccusation() {
    var lab = Lab(others: 1)
    lab.deliver(.suspect(Lab.accusation("n1", by: "x", 8)))
    #expect(lab.swim.member(named: "n1")?.incarnation == 8)
    lab.deliver(.alive(Lab.alive(1, 8)))
    #expect(lab.state("n1") == .suspect)
  }

  @Test("a dead message from the member itself is a leave; a dead member cannot leave, nor a left one be suspected")
  func leave() {
    var lab = Lab(others: 2)
    #expect(lab.deliver(.dead(Lab.accusation("n1", by: "n1"))).events == [.left(lab.swim.member(named: "n1")!)])
    #expect(lab.deliver(.dead(Lab.accusation("n2", by: "x"))).events == [.died(lab.swim.member(named: "n2")!, by: "x")])
    #expect(lab.deliver(.dead(Lab.accusation("n2", by: "n2"))) == [.ignored(.alreadyKnown)])
    #expect(lab.deliver(.suspect(Lab.accusation("n1", by: "x"))) == [.ignored(.notAlive)])
    #expect(lab.state("n1") == .left)
    #expect(lab.state("n2") == .dead)
  }

  @Test("an alive message with another address for a live member is a name conflict, reported only once")
  func conflict() {
    var lab = Lab(others: 1)
    var thief = Lab.alive(1, 9)
    thief.address = Lab.address(50)
    let conflict = MemberEvent.nameConflict(name: "n1", existing: Lab.address(1), conflicting: Lab.address(50))
    #expect(lab.deliver(.alive(thief)) == [.ignored(.nameConflict), .event(conflict)])
    #expect(lab.deliver(.alive(thief)) == [.ignored(.nameConflict)])
    #expect(lab.swim.member(named: "n1")?.address == Lab.address(1))
  }

  @Test("a left member's name can be reclaimed from another address, a dead member's only if configured")
  func reclaimed() {
    var configuration = Swim.Configuration.lan
    for (reclaim, isTaken) in [(Duration.zero, false), (.seconds(5), true)] {
      configuration.deadNodeReclaimTime = reclaim
      var lab = Lab(configuration, others: 2)
      lab.deliver(.dead(Lab.accusation("n1", by: "n1")), .dead(Lab.accusation("n2", by: "x")))
      lab.pass(.seconds(6))
      for number in 1...2 {
        var other = Lab.alive(number, 1)
        other.address = Lab.address(60)
        lab.deliver(.alive(other))
      }
      #expect(lab.state("n1") == .alive)
      #expect(lab.state("n2") == (isTaken ? .alive : .dead))
    }
  }

  @Test("port 0 in an alive message means the local gossip port")
  func portZero() {
    var lab = Lab()
    var alive = Lab.alive(1)
    alive.address = alive.address.with(port: 0)
    lab.deliver(.alive(alive))
    #expect(lab.swim.member(named: "n1")?.address == Lab.address(1))
  }

  @Test("empty or overlong names, metadata too large for a packet, and user messages are ignored")
  func unusable() {
    var lab = Lab()
    var alive = Lab.alive(1)
    alive.node = ""
    #expect(lab.deliver(.alive(alive)) == [.ignored(.unusableName)])
    alive.node = String(repeating: "x", count: 256)
    #expect(lab.deliver(.alive(alive)) == [.ignored(.unusableName)])
    #expect(lab.deliver(.alive(Lab.alive(1, meta: Array(repeating: 1, count: 1400)))) == [.ignored(.tooLarge)])
    #expect(lab.deliver(.alive(Lab.alive(1, meta: Array(repeating: 1, count: 600)))).events.count == 1)
    #expect(lab.deliver(.user([1])) == [.ignored(.userMessage)])
  }
}
