import Simulation
import Testing

/// After an hour, members no longer gossip to dead members or list them. Only the state machine's own reconnection
/// attempts can heal the partition.
@Suite("a network partition that lasts an hour", .serialized, .timeLimit(.minutes(5)))
struct PartitionTests {
  @Test(
    "the cluster heals within 60 seconds after the network is restored, for any profile and partition",
    arguments: [("lan", "half"), ("wan", "half"), ("local", "1"), ("lan", "0")])
  func anHour(_ profile: String, _ side: String) throws {
    let members = 4
    let seen = (0..<members).map { "by 3670s all see \($0) alive" }
    let text = ["profile \(profile)", "at 10s partition \(side)", "at 3610s heal"] + seen + ["until 3671s"]
    let scenario = try Scenario(name: "an-hour-\(profile)-\(side)", text: text.joined(separator: "\n"))
    let report = MembershipSimulation.run(seed: 4, members: members, scenario: scenario)
    #expect(report.passed, "\(report.text)")
  }
}
