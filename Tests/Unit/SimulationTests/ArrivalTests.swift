import Seeds
import Simulation
import Testing

@Suite("rate and concurrency limits, as measured at simulated hosts", .serialized)
struct ArrivalTests {
  private static let twoBatches = "lookups 10%\nat 0.1s fetch 150 10/s,2\nat 0.2s fetch 50 3\n"

  @Test("the nodes' rate limiters enforce the limits without help from the scheduler")
  func withoutScheduler() throws {
    for seed in Seeds.of(UInt64(1)...30) {
      let scenario = try #require(BatchScenario.named("limits", seed: seed))
      let report = BatchSimulation.run(
        seed: seed, nodes: 1 + Int(seed) / 3 % 6, scenario: scenario, fault: .ignoresLimits)
      #expect(report.passed, "\(report.text)")
    }
  }

  @Test(
    "limits hold when a node is silent for longer than its leases last, or while the coordinator restarts",
    arguments: [
      "at 1s partition a\nat 80s heal a\nuntil 81s", "at 1s stall a 80s\nuntil 82s",
      "at 1s partition a\nat 2s kill\nat 2.2s start\nat 20s heal a\nuntil 21s",
    ])
  func silence(_ faults: String) throws {
    let scenario = try BatchScenario(name: "silence", text: Self.twoBatches + faults)
    for seed in Seeds.of(UInt64(1)...4) {
      let report = BatchSimulation.run(seed: seed, nodes: 3, scenario: scenario)
      #expect(report.passed, "\(report.text)")
    }
  }

  @Test("a host with enough queued work receives requests at its rate limit, to within 5%")
  func throughput() throws {
    let scenario = try BatchScenario(name: "busy host", text: "at 0.1s fetch 600 20/s\nuntil 2s")
    // The hosts and redirects of these seeds give one host more than ten seconds of requests.
    for (seed, nodes) in [(1, 1), (5, 2), (7, 3), (10, 4)] {
      let report = BatchSimulation.run(seed: UInt64(seed), nodes: nodes, scenario: scenario)
      #expect(report.passed, "\(report.text)")
      #expect((190...210).contains(report.statistics.peakArrivals))
    }
  }

  @Test("batches finish within their rate limits while a lease moves among distant nodes that cannot use it")
  func contention() throws {
    let text = "latency 1ms 50ms\nat 0.1s fetch 100 2/s\nat 0.1s fetch 60 1/s,1\nuntil 2s"
    let scenario = try BatchScenario(name: "contention", text: text)
    let report = BatchSimulation.run(seed: 35, nodes: 6, scenario: scenario, fault: .ignoresLimits)
    #expect(report.passed, "\(report.text)")
  }
}
