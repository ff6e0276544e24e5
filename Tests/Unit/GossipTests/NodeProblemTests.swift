import Clockwork
import HTTP
import Loop
import Swim
import Testing

@testable import Gossip

@Suite("Problems that polls and probes reveal") struct NodeProblemTests {
  private static func sample(offset: Int64, roundTrip: Int64) -> ClockOffset {
    ClockOffset(
      nodeMicroseconds: (offset - roundTrip / 2) * 1_000, ownMicroseconds: 0, roundTrip: .milliseconds(roundTrip))
  }

  private static func failed(_ history: PollHistory, times: Int = 3) -> PollHistory {
    var history = history
    for _ in 0..<times { history.recordFailure("no route", at: .zero) }
    return history
  }

  @Test(
    "a clock is wrong above a second plus the round trip",
    arguments: [
      (1_200, 200, nil), (1_260, 200, "1.3 s ahead of"), (-20_000, 2, "20.0 s behind"), (-4_000, 3_500, nil),
    ] as [(Int64, Int64, String?)])
  func threshold(offset: Int64, roundTrip: Int64, text: String?) {
    #expect(Self.sample(offset: offset, roundTrip: roundTrip).discrepancy == text)
  }

  @Test("the quickest recent poll counts, until a clock is set")
  func filter() {
    var filter = ClockFilter()
    filter.add(Self.sample(offset: 5_000, roundTrip: 2))
    for _ in 0..<7 { filter.add(Self.sample(offset: 5_300, roundTrip: 800)) }
    #expect(filter.best?.offset == .seconds(5))
    filter.add(Self.sample(offset: 5_100, roundTrip: 400))
    #expect(filter.best?.offset == .milliseconds(5_100))
    filter.add(Self.sample(offset: 0, roundTrip: 600))
    #expect(filter.best?.offset == .zero)
  }

  @Test("a node that joins and never responds stays unreachable while it is dead, for ten minutes")
  func neverReached() {
    #expect(Self.failed(PollHistory(hasJustJoined: true), times: 2).silence(in: .alive, at: .zero) == nil)
    let history = Self.failed(PollHistory(hasJustJoined: true))
    for state in [MemberState.alive, .suspect, .dead] {
      #expect(history.silence(in: state, at: .zero + .seconds(599)) == NodeSilence(reason: "no route", isRunning: true))
    }
    #expect(history.silence(in: .dead, at: .zero + .seconds(600)) == nil)
    #expect(history.silence(in: .left, at: .zero) == nil)
  }

  @Test("a node that may have crashed is unreachable only once it gossips again", arguments: [true, false])
  func crashed(hasResponded: Bool) {
    var history = PollHistory(hasJustJoined: hasResponded)
    if hasResponded { history.recordResponse(at: .zero) }
    history.recordGossip()
    history = Self.failed(history)
    #expect(history.silence(in: .suspect, at: .zero)?.isRunning == false)
    #expect(history.silence(in: .dead, at: .zero) == nil)
    history.recordGossip()
    #expect(history.silence(in: .dead, at: .zero)?.isRunning == true)
    history.recordResponse(at: .zero)
    #expect(history.silence(in: .alive, at: .zero) == nil)
  }

  @Test("only a problem that costs tasks is an error")
  func severity() throws {
    let member = ClusterMember(
      name: "n", gossip: try #require(SocketAddress(ip: "10.0.0.7", port: 7947)), state: .alive, incarnation: 1,
      since: Timestamp(milliseconds: 0), meta: MemberMeta(role: .node, http: nil), lacksUDP: true)
    var fault = NodeFault()
    fault.clock = Self.sample(offset: 9_000, roundTrip: 2)
    let warning = try #require(fault.problem(of: member, isCoordinator: true))
    #expect(warning.severity == .warning)
    #expect(warning.text.contains("10.0.0.7:7947 only over TCP") && warning.text.contains("9.0 s ahead"))
    fault.impairment = "its disk is full"
    #expect(fault.problem(of: member, isCoordinator: true)?.severity == .error)
    fault.silence = "no route"
    #expect(fault.problem(of: member, isCoordinator: true)?.severity == .error)
    #expect(fault.problem(of: member, isCoordinator: false)?.severity == .warning)
  }
}
