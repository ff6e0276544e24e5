import Seeds
import Simulation
import Testing

@Suite("the batch simulation", .serialized)
struct BatchSimulationTests {
  @Test("every named scenario passes, with one node and with several", arguments: BatchScenario.names)
  func named(_ name: String) throws { try expectSuccess(name, [(3, 1), (7, 9)]) }

  @Test("chaos passes with 100 nodes, and a power failure with 40", arguments: [("chaos", 100), ("power", 40)])
  func many(_ name: String, _ nodes: Int) throws { try expectSuccess(name, [(9, nodes)]) }

  /// The seeds are split into parts, which run in parallel.
  @Test(
    "work leaves a node that has no route, hangs, is full or fails fast, and returns once repaired, on up to 200 seeds",
    arguments: 0..<10)
  func brokenNode(part: Int) throws {
    try expectSuccess("broken-node", Seeds.of(1...20).map { (20 * part + $0, 3) })
  }

  @Test("nodes that reach only the coordinator repeat no task and stay busy, on up to 200 seeds", arguments: 0..<10)
  func star(part: Int) throws { try expectSuccess("star", Seeds.of(1...20).map { (20 * part + $0, 8) }) }

  @Test("additions that share commits survive a pause, a cancellation, a full disk and crashes, on up to 40 seeds")
  func producers() throws { try expectSuccess("producers", Seeds.of(1...40).map { ($0, 3) }) }

  @Test(
    "seeds that once failed a checker pass",
    arguments: [
      // A shard of a crashed node outlives the last batch.
      ("chaos", 20_939, 3), ("side-by-side", 1063, 4), ("side-by-side", 243, 4),
      // A power failure corrupts the journal record that marks a POST as never delivered.
      ("power", 421, 3), ("power", 181, 3),
      // A harmless task is on six killed nodes, and is rejected.
      ("spot", 9_100_034, 6),
    ])
  func regressions(_ name: String, _ seed: Int, _ nodes: Int) throws { try expectSuccess(name, [(seed, nodes)]) }

  @Test("long tasks keep their throughput while nodes are replaced, and a task that crashes nodes late is found")
  func churn() throws {
    for name in ["spot", "late-poison"] { try expectSuccess(name, Seeds.of(1...20).map { ($0, 5) }) }
  }

  @Test("a batch that is slower than its scenario demands fails the throughput checker")
  func tooSlow() throws {
    func failures(_ rate: String) throws -> [String] {
      let scenario = try BatchScenario(name: "slow", text: "fleet 2 5\nthroughput \(rate)\nat 1s work 40 10s\nuntil 2s")
      return BatchSimulation.run(seed: 1, nodes: 1, scenario: scenario).failures.map(\.checker)
    }
    #expect(try failures("0.9/s").isEmpty && failures("1.1/s") == ["throughput"])
  }

  @Test("a task that is rejected after fewer than six lost nodes fails the throughput checker")
  func rejectedEarly() throws {
    let text = "fleet 5 50\npoison 5%\nthroughput 0.01/s\nat 1s work 60 1s\nuntil 100s"
    let report = BatchSimulation.run(seed: 1, nodes: 5, scenario: try BatchScenario(name: "poisoned", text: text))
    #expect(Set(report.failures.map(\.checker)) == ["throughput"] && report.text.contains("after 3 lost nodes"))
  }

  private func expectSuccess(_ name: String, _ runs: [(seed: Int, nodes: Int)]) throws {
    for (seed, nodes) in runs {
      let scenario = try #require(BatchScenario.named(name, seed: UInt64(seed)))
      let report = BatchSimulation.run(seed: UInt64(seed), nodes: nodes, scenario: scenario)
      #expect(report.passed, "\(report.text)")
    }
  }

  @Test("a disk that fills up repeatedly rejects submissions of tasks and pool items, and loses nothing")
  func refusedOffers() throws {
    let rounds = stride(from: 1, to: 13, by: 2).map { (second: Int) in
      let power = second % 4 == 3 ? "at \(second).6s power\nat \(second).7s start\n" : ""
      return "at \(second)s submit 60\nat \(second)s join 60\nat \(second).3s full\n\(power)at \(second + 1)s room\n"
    }
    let scenario = try BatchScenario(name: "flapping disk", text: "sync 20ms 80ms\n\(rounds.joined())until 14s")
    let reports = (UInt64(1)...4).map { BatchSimulation.run(seed: $0, nodes: 3, scenario: scenario) }
    for report in reports { #expect(report.passed, "\(report.text)") }
    for log in ["tasks", "items"] {
      #expect(reports.contains { $0.trace.contains { $0.hasSuffix("cut off a log of \(log)") } })
    }
  }

  @Test("the same seed gives the same trace, including the bytes on disk")
  func repeats() throws {
    let scenario = try #require(BatchScenario.named("chaos", seed: 5))
    let first = BatchSimulation.run(seed: 5, nodes: 6, scenario: scenario)
    let second = BatchSimulation.run(seed: 5, nodes: 6, scenario: scenario)
    #expect(first.digest == second.digest)
    #expect(first.trace == second.trace)
    #expect(first.statistics == second.statistics)
    #expect(BatchSimulation.run(seed: 6, nodes: 6, scenario: scenario).digest != first.digest)
  }

  @Test("the named scenarios cause the events that they are meant to test")
  func worlds() throws {
    func statistics(_ name: String) throws -> BatchRunStatistics {
      var sum = BatchRunStatistics()
      for seed in UInt64(1)...24 {
        let scenario = try #require(BatchScenario.named(name, seed: seed))
        let statistics = BatchSimulation.run(seed: seed, nodes: 5, scenario: scenario).statistics
        #expect(statistics.tasks == statistics.results)
        sum.attempts += statistics.attempts
        sum.tasks += statistics.tasks
        sum.unknown += statistics.unknown - statistics.overdue
        sum.hedged += statistics.hedged
        sum.recoveries += statistics.recoveries
      }
      return sum
    }
    let calm = try statistics("calm")
    #expect(calm.recoveries == 0 && calm.unknown == 0 && calm.attempts >= calm.tasks)
    let power = try statistics("power")
    #expect(power.recoveries >= 24 * 5 && power.unknown > 0 && power.attempts > 0)
    #expect(try statistics("slow").hedged > 0)
  }

  @Test("a failure report names the checker and the command that reproduces the failure")
  func failureText() throws {
    let scenario = try #require(BatchScenario.named("calm", seed: 1))
    let report = BatchSimulation.run(seed: 1, nodes: 3, scenario: scenario, fault: .losesTask)
    #expect(!report.passed)
    #expect(report.text.contains("FAILED sums: batch "))
    #expect(report.text.contains("repeat with: ignareo simulate batch --seed 1 --nodes 3 --scenario calm"))
  }
}
