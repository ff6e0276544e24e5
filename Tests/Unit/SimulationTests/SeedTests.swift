import Seeds
import Simulation
import Swim
import Testing

/// Runs 200 fixed seeds, spread over all scenarios, on clusters that are small enough to finish in seconds. The script
/// `Tests/Simulation/simulate` runs additional, fresh seeds.
@Suite("the membership simulation with up to 200 seeds", .serialized)
struct SeedTests {
  private static let shares = 20
  private static let seedsInShare = 10

  @Test("all checkers pass for every seed", arguments: Seeds.of(0..<shares))
  func seeds(_ share: Int) throws {
    var crashChecks = 0
    for seed in share * Self.seedsInShare..<(share + 1) * Self.seedsInShare {
      // Even seeds generate random faults. Odd seeds cycle through the named scenarios.
      let name = seed % 2 == 0 ? "chaos" : Scenario.quick[seed / 2 % Scenario.quick.count]
      let members = 3 + seed / 3 % 5
      let scenario = try #require(Scenario.named(name, seed: UInt64(seed), members: members))
      let report = MembershipSimulation.run(seed: UInt64(seed), members: members, scenario: scenario)
      #expect(report.passed, "\(report.text)")
      crashChecks += report.statistics.crashChecks
    }
    #expect(crashChecks > 0, "no crash lasted until it had to be known: nothing was said about completeness")
  }

  @Test("random scenarios are sorted by time, use both profiles, and have crashes that last until detection is due")
  func drawn() throws {
    var profiles = Set<Int>()
    var crashChecks = 0
    for seed in UInt64(1)...10 {
      let scenario = Scenario.chaos(seed: seed, members: 5)
      #expect(zip(scenario.steps, scenario.steps.dropFirst()).allSatisfy { $0.time <= $1.time })
      profiles.insert(scenario.profile.suspicionMultiplier)
      crashChecks += MembershipSimulation.run(seed: seed, members: 5, scenario: scenario).statistics.crashChecks
    }
    #expect(profiles.count == 2)
    #expect(crashChecks > 10, "\(crashChecks)")
  }
}
