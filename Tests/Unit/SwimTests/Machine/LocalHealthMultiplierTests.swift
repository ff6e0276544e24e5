import Clockwork
import Swim
import Testing

@Suite("the local health multiplier")
struct LocalHealthMultiplierTests {
  /// Returns the local health multiplier after a failed probe during which `nacks` nacks arrived. An indirect probe
  /// uses up to three relays.
  private func awareness(afterNacks nacks: Int, others: Int = 5) throws -> Int {
    var lab = Lab(others: others)
    let (ping, _) = try lab.passUntilPing()
    lab.pass(.milliseconds(700))
    for _ in 0..<nacks { lab.deliver(.nack(Nack(sequence: ping.sequence))) }
    lab.pass(.milliseconds(300))
    #expect(lab.state(ping.node) == .suspect)
    return lab.swim.localHealthMultiplier
  }

  @Test(
    "a failed probe raises the local health multiplier by the number of missed nacks",
    arguments: [(0, 3), (1, 2), (3, 0), (5, 0)])
  func missingNacks(_ nacks: Int, _ score: Int) throws { #expect(try awareness(afterNacks: nacks) == score) }

  @Test("a failed probe with no relays available raises the local health multiplier by one")
  func nobodyToAsk() throws { #expect(try awareness(afterNacks: 0, others: 1) == 1) }

  @Test("a refutation raises the local health multiplier, and a successful probe lowers it, not below zero")
  func upAndDown() throws {
    var lab = Lab(others: 1)
    lab.deliver(.suspect(Lab.accusation("me", by: "n1")))
    #expect(lab.swim.localHealthMultiplier == 1)
    for _ in 0..<2 {
      let (ping, _) = try lab.passUntilPing()
      lab.deliver(.ack(Ack(sequence: ping.sequence)), from: 1)
      #expect(lab.swim.localHealthMultiplier == 0)
    }
  }

  @Test("the local health multiplier is capped at one below the configured maximum")
  func limit() {
    var lab = Lab(others: 1)
    for round in 1...20 { lab.deliver(.suspect(Lab.accusation("me", by: "n1", UInt32(round)))) }
    #expect(lab.swim.localHealthMultiplier == 7)
  }

  @Test("a raised local health multiplier gives the probed member more time to ack")
  func moreTime() throws {
    var lab = Lab(others: 1)
    lab.deliver(.suspect(Lab.accusation("me", by: "n1")))
    _ = try lab.passUntilPing()
    lab.pass(.milliseconds(1999))
    #expect(lab.state("n1") == .alive)
    lab.pass(.milliseconds(1))
    #expect(lab.state("n1") == .suspect)
  }

  @Test("event loop lag raises the local health multiplier at most once per interval, and small lag is ignored")
  func lag() {
    var lab = Lab(others: 1)
    #expect(lab(.lagged(.milliseconds(20))).ignored == [.nothingToDo])
    lab(.lagged(.milliseconds(400)))
    lab(.lagged(.milliseconds(400)))
    #expect(lab.swim.localHealthMultiplier == 1)
  }

  @Test("a delay seen both as a stall and as event loop lag raises the local health multiplier only once")
  func stallAndLag() throws {
    var lab = Lab(others: 3)
    _ = try lab.passUntilPing()
    lab.stall(.milliseconds(900))
    lab(.lagged(.milliseconds(400)))
    lab(.wake)
    #expect(lab.swim.localHealthMultiplier == 1)
  }

  @Test("after a stall, pending acks are processed before the probe can fail")
  func stall() throws {
    var lab = Lab(others: 3)
    let (ping, _) = try lab.passUntilPing()
    lab.stall(.seconds(30))
    let late = lab(.wake)
    #expect(late.events.isEmpty)
    lab.deliver(.ack(Ack(sequence: ping.sequence)), from: 2)
    lab.pass(.milliseconds(400))
    #expect(lab.state(ping.node) == .alive)
    #expect(lab.swim.livePeerCount == 3)
  }

  @Test("a member that stalls repeatedly still detects a dead peer")
  func alwaysLate() {
    var lab = Lab(others: 1)
    for _ in 0..<60 {
      lab.stall(.seconds(1))
      lab(.wake)
    }
    #expect(lab.state("n1") == .dead)
  }
}
