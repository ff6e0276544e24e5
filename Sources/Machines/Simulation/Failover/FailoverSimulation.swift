/// Coordinators on copies of one data directory, two of them alive at a time: restarts, failovers from snapshots, and
/// backups that are tried or restored. It runs the production fence, claim table, dispatch and journal machines.
package enum FailoverSimulation {
  package static let sizes = 1...20

  /// The same arguments give the same trace.
  ///
  /// - Parameter nodes: one of `sizes`.
  package static func run(seed: UInt64, nodes: Int, fault: PlantedFailoverFault? = nil) -> FailoverReport {
    precondition(sizes.contains(nodes), "a failover simulation takes \(sizes) nodes, not \(nodes)")
    var world = FailoverWorld(seed: seed, nodes: nodes, fault: fault)
    return world.run()
  }
}

/// Misbehavior that the machines do not have, so that the checkers can be seen to fail.
package enum PlantedFailoverFault: Sendable, Hashable, CaseIterable {
  /// A coordinator that a node refuses outbids its successor and goes on.
  case ignoresDeposed
  /// Nodes do not remember how far the journal has come.
  case forgetsProgress
  /// Nodes do not probe the coordinator that they obey.
  case missesTwin
  /// A coordinator reports the length of its log before that is durable.
  case overstatesProgress
  /// A resumed batch sends its tasks although the operator did not ask for that.
  case resends
  /// A successor sends tasks before it has claimed all nodes.
  case sendsBeforeClaims
}

package struct FailoverFigures: Sendable, Equatable {
  package var tasks = 0
  /// Requests that the virtual host has got.
  package var arrivals = 0
  package var processes = 0
  package var deposed = 0
  /// Processes that found a twin, and those that found newer data.
  package var twins = 0
  package var stale = 0
}

package struct FailoverReport: SimulationReport {
  package let seed: UInt64
  package let nodes: Int
  package let failures: [Finding]
  package let trace: [String]
  package let firstFailure: Int?
  package let digest: UInt64
  package let figures: FailoverFigures

  package var isChecked: Bool { true }
  package var repeatCommand: String { "ignareo simulate failover --seed \(seed) --nodes \(nodes)" }

  package var headline: String {
    "failover: seed \(seed), \(nodes) nodes: \(figures.tasks) tasks, \(figures.processes) coordinators, "
      + "\(figures.deposed) deposed, \(figures.twins) with a twin, \(figures.stale) stale"
  }
}
