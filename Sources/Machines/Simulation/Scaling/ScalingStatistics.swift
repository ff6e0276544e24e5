import Batch

/// The measurements of one run of `DispatchScaling`, which benchmarks one coordinator against `nodes` simulated nodes.
package struct ScalingStatistics: Sendable {
  package let nodes: Int
  /// The length of the measured period, in virtual time.
  package internal(set) var measured = Duration.zero
  /// The combined capacity of the nodes, in tasks per second.
  package internal(set) var offered = 0.0
  package internal(set) var tasks = 0
  package internal(set) var shards = 0
  /// The scheduler's CPU time, excluding `reports`.
  package internal(set) var scheduling = Duration.zero
  /// The scheduler's CPU time for handling the nodes' load reports.
  package internal(set) var reports = Duration.zero
  /// The CPU time for encoding results as journal records.
  package internal(set) var writing = Duration.zero
  /// How long events waited for the busy coordinator, in microseconds.
  var lag = Histogram()
  /// The latency of single-task batches from submission to completion, in microseconds, while a large batch keeps all
  /// nodes busy.
  var probes = Histogram()

  init(nodes: Int) { self.nodes = nodes }

  /// The given quantile (0 to 1) of `lag`, in milliseconds.
  package func lag(_ quantile: Double) -> Double { Double(lag.quantile(quantile) ?? 0) / 1e3 }
  /// The given quantile (0 to 1) of `probes`, in milliseconds.
  package func probe(_ quantile: Double) -> Double { Double(probes.quantile(quantile) ?? 0) / 1e3 }
}
