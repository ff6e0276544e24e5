import Swim
import Testing

/// Checks the profiles against memberlist's three default configurations. Members of a mixed cluster must agree on
/// timing.
@Suite("profiles")
struct ProfileTests {
  @Test("the LAN profile matches memberlist's defaults")
  func lan() {
    let statistics = Swim.Configuration.lan
    #expect(statistics.probeInterval == .seconds(1) && statistics.probeTimeout == .milliseconds(500))
    #expect(statistics.indirectChecks == 3 && statistics.retransmitMultiplier == 4)
    #expect(statistics.suspicionMultiplier == 4 && statistics.suspicionMaxTimeoutMultiplier == 6)
    #expect(statistics.awarenessMaxMultiplier == 8)
    #expect(statistics.gossipNodes == 3 && statistics.gossipInterval == .milliseconds(200))
    #expect(statistics.gossipToTheDeadTime == .seconds(30) && statistics.pushPullInterval == .seconds(30))
    #expect(statistics.streamTimeout == .seconds(10) && statistics.packetBytes == 1400)
    #expect(statistics.deadNodeReclaimTime == .zero)
  }

  @Test("the WAN profile matches memberlist's defaults")
  func wan() {
    let statistics = Swim.Configuration.wan
    #expect(statistics.probeInterval == .seconds(5) && statistics.probeTimeout == .seconds(3))
    #expect(statistics.indirectChecks == 3 && statistics.retransmitMultiplier == 4)
    #expect(statistics.suspicionMultiplier == 6 && statistics.suspicionMaxTimeoutMultiplier == 6)
    #expect(statistics.awarenessMaxMultiplier == 8)
    #expect(statistics.gossipNodes == 4 && statistics.gossipInterval == .milliseconds(500))
    #expect(statistics.gossipToTheDeadTime == .seconds(60) && statistics.pushPullInterval == .seconds(60))
    #expect(statistics.streamTimeout == .seconds(30) && statistics.packetBytes == 1400)
  }

  @Test("the local profile matches memberlist's defaults")
  func local() {
    let statistics = Swim.Configuration.local
    #expect(statistics.probeInterval == .seconds(1) && statistics.probeTimeout == .milliseconds(200))
    #expect(statistics.indirectChecks == 1 && statistics.retransmitMultiplier == 2)
    #expect(statistics.suspicionMultiplier == 3 && statistics.suspicionMaxTimeoutMultiplier == 6)
    #expect(statistics.awarenessMaxMultiplier == 8)
    #expect(statistics.gossipNodes == 3 && statistics.gossipInterval == .milliseconds(100))
    #expect(statistics.gossipToTheDeadTime == .seconds(15) && statistics.pushPullInterval == .seconds(15))
    #expect(statistics.streamTimeout == .seconds(1) && statistics.packetBytes == 1400)
  }
}
