/// A deterministic simulation that runs the production scheduler, journal and recovery code against virtual nodes,
/// network, disks and clocks. One seed determines all random choices.
package enum BatchSimulation {
  /// The supported numbers of nodes.
  package static let sizes = 1...100
  static let maxTasksPerBatch = 10_000

  /// Runs a scenario to its end, and then continues until all batches have ended. The same arguments always produce the
  /// same trace and the same bytes on the virtual disks.
  ///
  /// `nodes` must be within `sizes`. `fault` plants a deliberate bug, to test that an invariant checker detects it.
  package static func run(
    seed: UInt64, nodes: Int, scenario: BatchScenario, fault: PlantedBatchFault? = nil
  ) -> BatchReport {
    precondition(sizes.contains(nodes), "a simulation takes 1 to 100 nodes, not \(nodes)")
    var world = BatchWorld(seed: seed, nodeCount: nodes, scenario: scenario, fault: fault)
    return world.run()
  }
}
