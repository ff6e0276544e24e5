/// Runs the production membership (SWIM gossip) state machines in a simulated cluster. All timing, randomness and
/// network behavior derive from one seed.
package enum MembershipSimulation {
  /// The supported cluster sizes. Each member has a table of all others, so memory grows quadratically: about 180 MB
  /// for 1,000 members, and 18 GB for 10,000.
  package static let sizes = 2...10_000

  /// Runs a scenario to its end. The same arguments always produce the same trace, packet for packet.
  ///
  /// - Parameters:
  ///   - members: the cluster size, within `sizes`. All members join through the first three.
  package static func run(
    seed: UInt64, members: Int, scenario: Scenario, fault: PlantedFault? = nil
  ) -> Report {
    precondition(sizes.contains(members), "a simulation takes 2 to 10,000 members, not \(members)")
    var world = MembershipWorld(seed: seed, members: members, scenario: scenario, fault: fault)
    return world.run()
  }
}
