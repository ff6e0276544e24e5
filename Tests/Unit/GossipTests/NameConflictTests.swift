import Clockwork
import HTTP
import Loop
import Swim
import Testing

@testable import Gossip

@Suite("Two members with one name", .timeLimit(.minutes(2))) struct NameConflictTests {
  private static let here = Swim.Address(version4: 0x0a00_0001, port: 7946)
  private static let there = Swim.Address(version4: 0x0a00_0002, port: 7946)

  private func rival(started: Int64?, at address: Swim.Address = there, _ state: MemberState = .alive) -> PushPull.State
  {
    let meta = MemberMeta(role: .node, http: nil, started: started)
    return PushPull.State(
      name: "a", address: address, meta: meta.bytes, incarnation: 1, state: state, versions: .memberlistDefault)
  }

  @Test("the earlier of two close start times wins on both sides, and otherwise the listed member does")
  func verdicts() {
    let conflict = NameConflict(name: "a", address: Self.here, startMicroseconds: 100_000_000, now: .zero)
    #expect(conflict.verdict(on: rival(started: 99_999_999)) == .weLose)
    #expect(conflict.verdict(on: rival(started: 100_000_001)) == .weWin)
    #expect(conflict.verdict(on: rival(started: 100_000_000)) == .weWin)
    let other = NameConflict(name: "a", address: Self.there, startMicroseconds: 100_000_000, now: .zero)
    #expect(other.verdict(on: rival(started: 100_000_000, at: Self.here)) == .weLose)
    for started: Int64? in [nil, 1000, 200_000_000] {
      #expect(conflict.verdict(on: rival(started: started)) == .listedWins)
    }
    // At startup the listed member wins a tie, or two with the same start time could both keep running.
    #expect(conflict.holderPreventingStart(in: [rival(started: 100_000_000)]) == Self.there)
    #expect(conflict.holderPreventingStart(in: [rival(started: 100_000_001)]) == nil)
    var winner = conflict
    let loser = [rival(started: 100_000_001)]
    #expect(winner.handleRequest(loser, at: .zero) == [.notifyLoser(Self.there)])
    #expect(winner.handleResponse(loser, at: .zero + .milliseconds(999)) == [])
    #expect(winner.handleResponse(loser, at: .zero + .seconds(1)) == [.notifyLoser(Self.there)])
    // Only a response shows that the cluster lists the rival.
    var newcomer = conflict
    let incumbent = [rival(started: 1000)]
    #expect(newcomer.handleRequest(incumbent, at: .zero) == [])
    #expect(newcomer.handleResponse(incumbent, at: .zero) == [.logTaken(by: Self.there), .exit])
    #expect(newcomer.handleResponse(incumbent, at: .zero) == [] && newcomer.mustExit)
  }

  @Test("dead and departed members and the local member are not rivals")
  func rivals() {
    let conflict = NameConflict(name: "a", address: Self.here, startMicroseconds: 1, now: .zero)
    #expect(conflict.rival(in: [rival(started: 1, .dead), rival(started: 1, .left)]) == nil)
    #expect(conflict.rival(in: [rival(started: 1, at: Self.here)]) == nil)
    #expect(conflict.rival(in: [rival(started: 1, .suspect)])?.address == Self.there)
  }

  @Test("a conflict ends once no push/pull has listed the rival for a minute")
  func over() {
    var conflict = NameConflict(name: "a", address: Self.here, startMicroseconds: 1, now: .zero)
    let start = Instant.zero + .seconds(100)
    #expect(conflict.handleResponse([rival(started: 0)], at: start) == [.logTaken(by: Self.there)])
    #expect(conflict.handleResponse([rival(started: 0)], at: start) == [] && !conflict.mustExit)
    #expect(conflict.handleResponse([], at: start + .seconds(59)) == [])
    #expect(conflict.problem?.contains("10.0.0.2:7946") == true)
    #expect(conflict.handleResponse([], at: start + .seconds(60)) == [.logResolved] && conflict.problem == nil)
  }

  @Test("the later member loses the name, even if the cluster lists only that member")
  func laterGoes() async throws {
    let first = try await Party.start("a")
    // The two do not know each other, and the third member joins only the later one.
    let second = try await Party.start("a")
    let witness = try await Party.start("w", join: [second.gossip])
    try await witness.sees("a", "w")
    let address = await witness.on { Swim.Address($0.address) }
    await first.on { $0.feed(.pushPullWith(address)) }
    try await second.waits("it has lost its name") { _ in second.membership.hasLostName }
    #expect(await second.on { $0.nameConflict }?.contains("\(first.gossip)") == true)
    #expect(await second.members().first { $0.name == "a" }?.problem?.contains("is taken") == true)
    #expect(await !first.on { $0.hasLostName || $0.nameConflict != nil })
    for party in [first, second, witness] { await party.kill() }
  }
}

@Suite("Member restarts and timestamps") struct RestartDetectorTests {
  @Test("a new start time counts as a restart for a live member, but not for one that was dead")
  func restarts() {
    var watch = RestartDetector()
    let now = Instant.zero + .seconds(5)
    #expect(!watch.record(.joined, "a", started: 1, at: now) && !watch.record(.updated, "a", started: 1, at: now))
    #expect(watch.record(.updated, "a", started: 2, at: now) && watch.restartTime(of: "a") == now && watch.count == 1)
    #expect(!watch.record(.updated, "a", started: 2, at: now) && !watch.record(.updated, "a", started: nil, at: now))
    #expect(!watch.record(.died, "a", started: 2, at: now) && watch.restartTime(of: "a") == nil)
    #expect(!watch.record(.joined, "a", started: 3, at: now) && watch.count == 1)
  }

  @Test("an instant keeps its wall-clock time despite jitter, and follows a step of the system clock")
  func calendar() {
    var calendar = WallClockConverter()
    let moment = Instant(nanoseconds: 5_000_400_000)
    func time(_ nanoseconds: Int64, _ wall: Int64) -> Int64 {
      calendar.time(of: moment, now: Instant(nanoseconds: nanoseconds), wall: Timestamp(milliseconds: wall))
        .milliseconds
    }
    let first = time(6_000_000_000, 1_000_006_000)
    #expect(first == 1_000_005_000)
    #expect(time(7_000_999_999, 1_000_007_002) == first && time(8_000_000_000, 1_000_007_998) == first)
    #expect(time(9_000_000_000, 2_000_009_000) == 2_000_005_000)
  }
}
