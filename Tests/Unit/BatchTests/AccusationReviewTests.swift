import Batch
import Clockwork
import Testing

@Suite("When gossip's accusations (suspect or dead messages) apply to a node") struct AccusationReviewTests {
  /// Drives an `AccusationReview` for one node, which responds to a poll every second while `process` is set. The
  /// review delays gossip's accusations while the node responds, and challenges the node to refute them.
  private struct Bench {
    var review = AccusationReview(probeInterval: .seconds(1))
    var process: UInt64? = 1
    private(set) var applied: [String] = []
    private(set) var challenges: [String] = []
    private var milliseconds = 0
    private var wake: Instant?

    var now: Instant { .zero + .milliseconds(milliseconds) }
    var symptom: GossipSymptom? { review.symptom(of: "n", at: now) }

    mutating func feed(_ input: AccusationReview.Input) {
      var effects: [AccusationReview.Effect] = []
      review.handle(input, at: now, into: &effects)
      for effect in effects {
        switch effect {
        case .apply(_, let state): applied.append("\(state) \(milliseconds)")
        case .challenge(_, let overStream): challenges.append("\(overStream ? "tcp" : "udp") \(milliseconds)")
        case .wake(let time): wake = time
        }
      }
    }

    mutating func run(until end: Int) {
      while milliseconds < end {
        milliseconds += 100
        if wake.map({ $0 <= now }) == true, wake.take() != nil { feed(.wake) }
        if milliseconds % 1_000 == 0, let process { feed(.responded("n", process: process)) }
      }
    }

    mutating func gossip(_ state: AccusationReview.State, at time: Int) {
      run(until: time)
      feed(.gossip("n", state))
    }
  }

  @Test("a node that responds is challenged until it refutes the accusation, which is never applied")
  func responding() {
    var bench = Bench()
    bench.gossip(.suspect, at: 1_500)
    bench.gossip(.dead, at: 3_000)
    bench.gossip(.alive, at: 4_200)
    bench.run(until: 30_000)
    #expect(bench.applied.isEmpty)
    #expect(bench.challenges == ["udp 1500", "tcp 2500", "tcp 3500"])
  }

  @Test("a killed node is suspect two seconds after its last response, and dead when gossip declares it dead")
  func killed() {
    var bench = Bench()
    bench.run(until: 1_000)
    bench.process = nil
    bench.gossip(.suspect, at: 2_300)
    bench.gossip(.dead, at: 5_300)
    bench.run(until: 60_000)
    #expect(bench.applied == ["suspect 3000", "dead 5300"])
    #expect(bench.challenges.allSatisfy { $0.hasPrefix("udp") } && bench.challenges.last == "udp 14300")
    #expect(bench.symptom == nil)
  }

  @Test(
    "a new process at the same address stays accused until gossip reports it alive", arguments: [1_500, 2_500])
  func successor(accusedAt: Int) {
    var bench = Bench()
    bench.run(until: 1_000)
    bench.process = 2
    bench.gossip(.dead, at: accusedAt)
    bench.gossip(.alive, at: 6_500)
    bench.gossip(.suspect, at: 7_500)
    #expect(bench.applied == ["dead 3000", "alive 6500"])
  }

  @Test("a response after a silence suspends the accusation again")
  func returns() {
    var bench = Bench()
    bench.run(until: 1_000)
    bench.process = nil
    bench.gossip(.dead, at: 4_500)
    bench.process = 1
    bench.run(until: 12_000)
    #expect(bench.applied == ["dead 4500", "alive 5000"])
  }

  @Test("a node that responds is expelled if it does not refute a dead message within ten seconds")
  func expelled() {
    var bench = Bench()
    bench.gossip(.suspect, at: 1_500)
    bench.gossip(.dead, at: 5_700)
    bench.run(until: 15_600)
    #expect(bench.review.awaitsRefutation(by: "n", at: bench.now))
    bench.run(until: 60_000)
    #expect(bench.applied == ["dead 15700"] && bench.challenges.count == 15)
    #expect(!bench.review.awaitsRefutation(by: "n", at: bench.now))
    #expect(bench.symptom == .ignoresChallenges)
  }

  @Test("a node that has left is not challenged")
  func left() {
    var bench = Bench()
    bench.gossip(.suspect, at: 1_500)
    bench.feed(.removed("n"))
    bench.run(until: 9_000)
    #expect(bench.challenges == ["udp 1500"])
  }

  @Test(
    "three false accusations are a symptom, until two quiet minutes pass", arguments: ["quiet", "restart", "kill"])
  func symptom(end: String) {
    var bench = Bench()
    for time in [10_000, 100_000, 200_000] {
      #expect(bench.symptom == nil)
      bench.gossip(.suspect, at: time)
      bench.gossip(.alive, at: time + 100)
    }
    bench.run(until: 317_000)
    #expect(bench.symptom == .accusedByPeers)
    if end != "quiet" {
      bench.process = end == "kill" ? nil : 2
      bench.gossip(end == "kill" ? .suspect : .alive, at: 317_500)
    }
    bench.run(until: end == "quiet" ? 320_100 : 319_000)
    #expect(bench.symptom == nil)
  }

  @Test("accusations of a node that really was unresponsive are not reported as a symptom")
  func stalls() {
    var bench = Bench()
    for time in [10_000, 20_000, 30_000] {
      bench.run(until: time)
      bench.process = nil
      bench.gossip(.suspect, at: time + 1_500)
      bench.run(until: time + 2_500)
      bench.process = 1
      bench.gossip(.alive, at: time + 3_100)
    }
    #expect(bench.symptom == nil && bench.applied.count == 6)
  }
}
