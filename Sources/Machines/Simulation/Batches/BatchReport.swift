import Clockwork

/// Statistics of one run of the batch simulation.
package struct BatchRunStatistics: Sendable, Equatable {
  package var batches = 0
  package var tasks = 0
  package var shards = 0
  /// Attempts that nodes started.
  package var attempts = 0
  /// Results that clients read.
  package var results = 0
  /// Results with the status `unknown`, which means that the coordinator could not determine whether the task ran.
  package var unknown = 0
  /// The number of `unknown` results whose task had passed its deadline.
  package var overdue = 0
  /// Hedged attempts: speculative second copies of slow tasks.
  package var hedged = 0
  /// Coordinator restarts, each of which recovers the journal.
  package var recoveries = 0
  /// The highest number of rate- or concurrency-limited requests that one host received within ten seconds.
  package var peakArrivals = 0
  /// Virtual time from the start of the run until all faults and all batches had ended.
  package var seconds = 0.0
  /// Results per second; nil unless the scenario demands a throughput.
  package var throughput: Double?
  /// The highest number of node crashes that a single task caused.
  package var nodesTakenDown = 0

  package init() {}
}

/// The outcome of one run of the batch simulation: the invariant violations, the event trace and the statistics.
package struct BatchReport: SimulationReport {
  package let seed: UInt64
  package let nodes: Int
  package let scenario: BatchScenario
  package let failures: [Finding]
  package let trace: [String]
  /// The length of `trace` when the first violation was detected, or nil if there was none.
  package let firstFailure: Int?
  /// A hash of the run. Runs with the same arguments have the same digest.
  package let digest: UInt64
  package let statistics: BatchRunStatistics

  package var isChecked: Bool { true }

  package var repeatCommand: String {
    "ignareo simulate batch --seed \(seed) --nodes \(nodes) --scenario \(Shell.quoted(scenario.name))"
  }

  package var headline: String {
    "batch: scenario \(scenario.name), seed \(seed), \(nodes) nodes: \(statistics.batches) batches, "
      + "\(statistics.tasks) tasks, "
      + "\(statistics.shards) shards, \(statistics.attempts) attempts, \(statistics.recoveries) recoveries"
  }
}
