import Swim
import Testing

/// Checks the profiles against memberlist's three default configurations. Members of a mixed cluster must agree on
/// timing.
@Suite("profiles")
struct ProfileTests {
  @Test("the LAN profile matches memberlist's defaults")
  func lan() {
    let figures = Swim.Configuration.lan
    #expect(figures.probeInterval == .seconds(1) && figures.probeTimeout == .milliseconds(500))
    #expect(figures.indirectChecks == 3 && figures.retransmitMultiplier == 4)
    #expect(figures.suspicionMultiplier == 4 && figures.suspicionMaxTimeoutMultiplier == 6)
    #expect(figures.awarenessMaxMultiplier == 8)
    #expect(figures.gossipNodes == 3 && figures.gossipInterval == .milliseconds(200))
    #expect(figures.gossipToTheDeadTime == .seconds(30) && figures.pushPullInterval == .seconds(30))
    #expect(figures.streamTimeout == .seconds(10) && figures.packetBytes == 1400)
    #expect(figures.deadNodeReclaimTime == .zero)
  }

  @Test("the WAN profile matches memberlist's defaults")
  func wan() {
    let figures = Swim.Configuration.wan
    #expect(figures.probeInterval == .seconds(5) && figures.probeTimeout == .seconds(3))
    #expect(figures.indirectChecks == 3 && figures.retransmitMultiplier == 4)
    #expect(figures.suspicionMultiplier == 6 && figures.suspicionMaxTimeoutMultiplier == 6)
    #expect(figures.awarenessMaxMultiplier == 8)
    #expect(figures.gossipNodes == 4 && figures.gossipInterval == .milliseconds(500))
    #expect(figures.gossipToTheDeadTime == .seconds(60) && figures.pushPullInterval == .seconds(60))
    #expect(figures.streamTimeout == .seconds(30) && figures.packetBytes == 1400)
  }

  @Test("the local profile matches memberlist's defaults")
  func local() {
    let figures = Swim.Configuration.local
    #expect(figures.probeInterval == .seconds(1) && figures.probeTimeout == .milliseconds(200))
    #expect(figures.indirectChecks == 1 && figures.retransmitMultiplier == 2)
    #expect(figures.suspicionMultiplier == 3 && figures.suspicionMaxTimeoutMultiplier == 6)
    #expect(figures.awarenessMaxMultiplier == 8)
    #expect(figures.gossipNodes == 3 && figures.gossipInterval == .milliseconds(100))
    #expect(figures.gossipToTheDeadTime == .seconds(15) && figures.pushPullInterval == .seconds(15))
    #expect(figures.streamTimeout == .seconds(1) && figures.packetBytes == 1400)
  }
}
