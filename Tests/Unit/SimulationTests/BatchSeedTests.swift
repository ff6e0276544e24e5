import Seeds
import Simulation
import Testing

/// Runs 500 fixed seeds, spread over all scenarios, on clusters that are small enough to finish in seconds. The script
/// `Tests/Simulation/simulate` runs additional, fresh seeds.
@Suite("the batch simulation with up to 500 seeds", .serialized)
struct BatchSeedTests {
  private static let shares = 20
  private static let seedsInShare = 25
  /// Excludes scenarios that define their own fleet of nodes, because their cluster size is fixed and they take much
  /// longer.
  private static let names = BatchScenario.names.filter { BatchScenario.named($0, seed: 0)?.fleet == nil }

  @Test("all checkers pass for every seed", arguments: Seeds.of(0..<shares))
  func seeds(_ share: Int) throws {
    for seed in share * Self.seedsInShare..<(share + 1) * Self.seedsInShare {
      // Even seeds generate random faults. Odd seeds cycle through the named scenarios.
      let name = seed % 2 == 0 ? "chaos" : Self.names[seed / 2 % Self.names.count]
      let scenario = try #require(BatchScenario.named(name, seed: UInt64(seed)))
      let report = BatchSimulation.run(seed: UInt64(seed), nodes: 1 + seed / 3 % 6, scenario: scenario)
      #expect(report.passed, "\(report.text)")
    }
  }
}
