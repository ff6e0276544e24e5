/// The thresholds, times and bounds of outlier detection.
enum OutlierLimits {
  static let failuresToEject = 5
  /// Failures on so many hosts need no peer that reached one of them.
  static let hostsToEject = 5
  /// So many hosts that hung on a node and responded elsewhere give the node a `problem`.
  static let hostsToWarn = 5
  /// A peer's first attempt that is dispatched longer after a failure may find a host that was started in between.
  static let witnessWindow: Duration = .seconds(5)

  /// How long a host avoids a node once the next node has tried it.
  static let move: Duration = .seconds(60)
  /// A slow rate limit can delay that try.
  static let untriedMove: Duration = .seconds(3600)
  /// A restored node may reach only some hosts, so the retries of its latest failures still run elsewhere.
  static let moveFromRestored: Duration = .seconds(5)
  /// The time that a trial has for its dispatch, in addition to twice the duration of the hang.
  static let trialMargin: Duration = .seconds(5)

  static let firstProbeDelay: Duration = .seconds(1)
  static let longestProbeDelay: Duration = .seconds(30)
  /// The next probe does not wait longer for the previous one, which may be a flow that polls for hours.
  static let probeTimeout: Duration = .seconds(60)
  /// Tasks that cannot be probes would never restore a node, so they avoid it only for so long after a failure.
  static let unprobedEjection: Duration = .seconds(60)

  static let hostsPerStreak = 32
  static let incidentsPerGeneration = 8_192
}
