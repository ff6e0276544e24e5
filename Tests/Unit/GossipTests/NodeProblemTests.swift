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
    for _ in 0..<times { history.recordFailure("no route", duration: .zero, at: .zero) }
    return history
  }

  @Test(
    "a clock offset is reported if it exceeds one second plus the round-trip time",
    arguments: [
      (1_200, 200, nil), (1_260, 200, "1.3 s ahead of"), (-20_000, 2, "20.0 s behind"), (-4_000, 3_500, nil),
    ] as [(Int64, Int64, String?)])
  func threshold(offset: Int64, roundTrip: Int64, text: String?) {
    #expect(Self.sample(offset: offset, roundTrip: roundTrip).discrepancy == text)
  }

  @Test("the clock filter selects the recent sample with the shortest round trip, until the clock is stepped")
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

  @Test("a dead node that never responded after joining is reported unreachable for three push/pull intervals")
  func neverReached() {
    #expect(Self.failed(PollHistory(hasJustJoined: true), times: 2).silence(in: .alive, at: .zero) == nil)
    let history = Self.failed(PollHistory(hasJustJoined: true))
    for state in [MemberState.alive, .suspect, .dead] {
      #expect(
        history.silence(in: state, at: .zero + .seconds(89))
          == NodeUnresponsiveness(reason: "no route", isRunning: true))
    }
    #expect(history.silence(in: .dead, at: .zero + .seconds(90)) == nil)
    #expect(history.silence(in: .left, at: .zero) == nil)
  }

  @Test("a dead node whose polls fail is reported unreachable only after it gossips again", arguments: [true, false])
  func crashed(hasResponded: Bool) {
    var history = PollHistory(hasJustJoined: hasResponded)
    if hasResponded { history.recordResponse(at: .zero) }
    history.recordAliveMessage()
    history = Self.failed(history)
    #expect(history.silence(in: .suspect, at: .zero)?.isRunning == false)
    #expect(history.silence(in: .dead, at: .zero) == nil)
    history.recordAliveMessage()
    #expect(history.silence(in: .dead, at: .zero)?.isRunning == true)
    history.recordResponse(at: .zero)
    #expect(history.silence(in: .alive, at: .zero) == nil)
  }

  @Test("one poll timeout marks a node unreachable only if it is known to be running", arguments: [true, false])
  func hang(hasJustJoined: Bool) {
    var history = PollHistory(hasJustJoined: hasJustJoined)
    history.recordFailure("timed out", duration: .seconds(5), at: .zero)
    #expect((history.silence(in: .suspect, at: .zero) != nil) == hasJustJoined)
  }

  @Test("a problem is an error only if a live node gets no tasks or fails them")
  func severity() throws {
    func member(_ role: MemberRole, _ state: MemberState, at ip: String) throws -> ClusterMember {
      ClusterMember(
        name: ip, gossip: try #require(SocketAddress(ip: ip, port: 7947)), state: state, incarnation: 1,
        since: Timestamp(milliseconds: 0), meta: MemberMeta(role: role, http: nil), lacksUDP: true)
    }
    let coordinator = try member(.coordinator, .alive, at: "10.0.0.1")
    let node = try member(.node, .alive, at: "10.0.0.7")
    var fault = NodeDiagnosis()
    fault.clock = Self.sample(offset: 9_000, roundTrip: 2)
    fault.gossipFailure = "it is accused"
    let warning = try #require(fault.problem(of: node, seenBy: coordinator))
    #expect(warning.severity == .warning)
    #expect(["is accused", "10.0.0.1:7947 and 10.0.0.7:7947", "9.0 s ahead"].allSatisfy { warning.text.contains($0) })
    fault.impairment = "its disk is full"
    #expect(fault.problem(of: node, seenBy: coordinator)?.severity == .error)
    fault.pollFailure = "no route"
    #expect(fault.problem(of: node, seenBy: coordinator)?.severity == .error)
    #expect(fault.problem(of: node, seenBy: node)?.severity == .warning)
    #expect(fault.problem(of: try member(.node, .dead, at: "10.0.0.7"), seenBy: coordinator)?.severity == .warning)
  }
}

extension PollHistory {
  fileprivate func silence(in state: MemberState, at now: Instant) -> NodeUnresponsiveness? {
    unresponsiveness(in: state, pushPullInterval: .seconds(30), at: now)
  }
}
