/// Simulates coordinator failover: restarts, failovers from snapshots, and backups that are tested or restored. Up to
/// two coordinator processes are alive at a time, on copies of one data directory.
///
/// It runs the production dispatch, journal and fencing code. For fencing, a process claims each node with an epoch
/// (generation number), and a node obeys only the process that holds its claim. A process is deposed when a successor
/// replaces it. A twin is another live process that runs on a copy of the same data.
package enum FailoverSimulation {
  package static let sizes = 1...20

  /// Runs the simulation. The same arguments always produce the same trace.
  ///
  /// - Parameter nodes: the number of nodes, within `sizes`.
  package static func run(seed: UInt64, nodes: Int, fault: PlantedFailoverFault? = nil) -> FailoverReport {
    precondition(sizes.contains(nodes), "a failover simulation takes \(sizes) nodes, not \(nodes)")
    var world = FailoverWorld(seed: seed, nodes: nodes, fault: fault)
    return world.run()
  }
}

/// Bugs that tests inject on purpose, to prove that the checkers detect them.
package enum PlantedFailoverFault: Sendable, Hashable, CaseIterable {
  /// A coordinator that a node rejects continues with a higher epoch than its successor's.
  case ignoresDeposed
  /// Nodes do not record the durable length of the coordinator's results logs.
  case forgetsProgress
  /// Nodes do not check whether the coordinator that holds their claim is still alive.
  case missesTwin
  /// A coordinator reports a log length that includes bytes that are not durable yet.
  case overstatesProgress
  /// A resumed batch resends tasks that may already have run, although the operator did not ask for that.
  case resends
  /// A successor sends tasks before it has claimed all nodes.
  case sendsBeforeClaims
}

/// Counts from one run of the failover simulation.
package struct FailoverStatistics: Sendable, Equatable {
  package var tasks = 0
  /// The number of requests that the simulated target host received.
  package var arrivals = 0
  /// The number of coordinator processes that were started.
  package var processes = 0
  /// The number of processes that found that a successor had replaced them.
  package var deposed = 0
  /// The number of processes that detected a twin.
  package var twins = 0
  /// The number of processes that detected that their data was out of date.
  package var stale = 0
}

package struct FailoverReport: SimulationReport {
  package let seed: UInt64
  package let nodes: Int
  package let failures: [Finding]
  package let trace: [String]
  package let firstFailure: Int?
  package let digest: UInt64
  package let statistics: FailoverStatistics

  package var isChecked: Bool { true }
  package var repeatCommand: String { "ignareo simulate failover --seed \(seed) --nodes \(nodes)" }

  package var headline: String {
    "failover: seed \(seed), \(nodes) nodes: \(statistics.tasks) tasks, \(statistics.processes) coordinators, "
      + "\(statistics.deposed) deposed, \(statistics.twins) with a twin, \(statistics.stale) stale"
  }
}
