import Clockwork
import Swim
import Testing

@Suite("suspicion")
struct SuspicionTests {
  @Test("each independent confirmation is recorded and rebroadcast, up to the expected number")
  func confirmations() {
    var lab = Lab(others: 4)
    lab.pass(.seconds(3))
    for accuser in ["a", "b", "b", "c", "d"] { lab.deliver(.suspect(Lab.accusation("n1", by: accuser))) }
    #expect(lab.swim.member(named: "n1")?.suspectedBy == ["a", "b", "c"])
    #expect(lab.deliver(.suspect(Lab.accusation("n1", by: "e"))).ignored == [.alreadyKnown])
    #expect(lab.pass(.milliseconds(300)).news(of: "n1").contains(.suspect(Lab.accusation("n1", by: "c"))))
  }

  @Test("when the suspicion times out, the local member declares the suspect dead and gossips it")
  func death() throws {
    var lab = Lab(others: 1)
    lab.deliver(.suspect(Lab.accusation("n1", by: "n2", 3)))
    let (member, _) = try lab.pass { if case .event(.died(let member, _)) = $0 { member } else { nil } }
    #expect(member.incarnation == 3)
    #expect(lab.pass(.seconds(1)).news(of: "n1").first == .dead(Lab.accusation("n1", by: "me", 3)))
  }

  @Test("a refutation cancels the suspicion, and its timer does not affect a later suspicion")
  func oldTimer() {
    var lab = Lab(.lan, others: 1)
    lab.deliver(.suspect(Lab.accusation("n1", by: "x")))
    lab.pass(.milliseconds(3900))
    lab.deliver(.alive(Lab.alive(1, 9)))
    lab.deliver(.suspect(Lab.accusation("n1", by: "y", 9)))
    lab.pass(.milliseconds(3000))
    #expect(lab.state("n1") == .suspect)
    lab.pass(.milliseconds(1000))
    #expect(lab.state("n1") == .dead)
  }
}
