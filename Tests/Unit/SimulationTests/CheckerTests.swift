import Simulation
import Swim
import Testing

/// Each test injects a bug that one checker (an invariant check of the simulation) must detect. Without these tests, a
/// checker that never fails would go unnoticed. Each title names the checker, and then the bug.
@Suite("the membership simulation's checkers detect injected bugs")
struct CheckerTests {
  @Test("completeness: forged gossip keeps a crashed member listed as alive")
  func completeness() throws {
    let rumours = (2...40).map { "at \(9 + $0)s 0 hears alive 3 \($0)" }.joined(separator: "\n")
    try expect("completeness", "at 10.5s crash 3\n\(rumours)\nuntil 60s")
  }

  @Test("accuracy: forged gossip declares a running member dead")
  func accuracy() throws { try expect("accuracy", "at 10s 0 hears dead 2 1 from 1\nuntil 30s") }

  @Test("convergence: a member is listed with an incarnation number that it never had")
  func convergence() throws { try expect("convergence", "at 29.999s 0 hears alive 2 9\nuntil 30s") }

  @Test("incarnations: a member is reset to an earlier state")
  func incarnations() throws {
    try expect("incarnations", "at 10s meta 2 one\nuntil 30s", fault: .rollback)
  }

  @Test("packet size: members are configured for larger packets than some networks carry")
  func packetSize() throws {
    var scenario = try Scenario(name: "planted", text: "late 3\nat 5s restart rest\nuntil 20s")
    scenario.profile.packetBytes = 4000
    let report = MembershipSimulation.run(seed: 1, members: 60, scenario: scenario)
    #expect(report.failures.contains { $0.checker == "packet size" })
  }

  @Test("load: a member sends each datagram forty times")
  func load() throws { try expect("load", "until 30s", fault: .chatter) }

  @Test("memory: members receive gossip about many members that do not exist")
  func memory() throws {
    let rumours = (100...120).map { "at 10s 0 hears alive \($0) 1" }.joined(separator: "\n")
    try expect("memory", "\(rumours)\nuntil 20s")
  }

  @Test("expectations: the scenario expects a state that a member is not in")
  func expectation() throws { try expect("expectation", "by 5s all see 1 dead\nuntil 6s") }

  /// Expects `checker` to fail in the scenario `text`. As a control, a scenario without an injected bug must pass.
  private func expect(_ checker: String, _ text: String, fault: PlantedFault? = nil) throws {
    let scenario = try Scenario(name: "planted", text: text)
    let report = MembershipSimulation.run(seed: 1, members: 5, scenario: scenario, fault: fault)
    #expect(Set(report.failures.map(\.checker)).contains(checker), "\(report.text)")
    let calm = try Scenario(name: "calm", text: "at 10s meta 2 one\nuntil 30s")
    #expect(MembershipSimulation.run(seed: 1, members: 5, scenario: calm).passed)
  }
}
