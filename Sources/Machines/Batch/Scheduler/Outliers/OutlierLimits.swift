/// Thresholds, timeouts and size limits for `OutlierDetector`, which finds nodes that cannot reach hosts that other
/// nodes (peers) can reach. The detector first moves a host's tasks to another node. After repeated failures it ejects
/// the node, which is then avoided apart from occasional test tasks (probes) until a response restores it.
enum OutlierLimits {
  /// The number of consecutive connection failures that ejects a node if a peer has reached one of those hosts.
  static let failuresToEject = 5
  /// A node that fails on this many distinct hosts is ejected as soon as a peer reaches any host at all.
  static let hostsToEject = 5
  /// A node is reported as impaired once this many hosts have failed to respond to it but have responded to peers.
  static let hostsToWarn = 5
  /// A peer's successful first attempt counts against a node only if it was dispatched within this time after the
  /// node's failure. Any later, the host may simply have started up in between.
  static let witnessWindow: Duration = .seconds(5)

  /// How long a host's tasks avoid their previous node, counted from when the new node has tried the host.
  static let moveDuration: Duration = .seconds(60)
  /// How long a move lasts if the new node has not tried the host yet. A low rate limit can delay that attempt.
  static let untriedMoveDuration: Duration = .seconds(3600)
  /// How long a move away from a node stays in effect if that node is restored. The node may reach only some hosts, so
  /// the retries of its latest failures should still run elsewhere.
  static let moveDurationAfterRestore: Duration = .seconds(5)
  /// When a host hangs during an outage, its new node gets a single trial request. The trial may take twice the
  /// duration of the hang, plus this margin for dispatch.
  static let trialMargin: Duration = .seconds(5)

  static let firstProbeDelay: Duration = .seconds(1)
  static let maxProbeDelay: Duration = .seconds(30)
  /// How long the next probe waits for the previous one to finish. A probe may be a `flow` task that polls for hours.
  static let probeTimeout: Duration = .seconds(60)
  /// How long after an ejected node's last failure it is avoided by tasks that cannot serve as probes. Such tasks could
  /// never restore the node, so they must not avoid it forever.
  static let unprobedEjectionDuration: Duration = .seconds(60)

  /// The most hosts that are remembered among a node's consecutive failures.
  static let maxHostsPerStreak = 32
  /// The most hosts with recent failures in each of the two generations of the `HostIncidents` cache.
  static let maxIncidentsPerGeneration = 8_192
}
