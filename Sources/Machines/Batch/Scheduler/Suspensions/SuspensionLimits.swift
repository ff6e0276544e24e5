/// The thresholds, times and bounds of suspensions.
enum SuspensionLimits {
  /// Consecutive failures or hangs.
  static let failuresToSuspend = 5
  /// A streak suspends its node if the peers' failure rate makes it less likely than this.
  static let chanceOfStreak = 1e-6
  /// From this failure rate of its peers, a node's failures count toward the average duration of its tasks.
  static let commonFailureRate = 0.5

  /// Beyond so many, the failure rates of a type and its tags end with their last batch.
  static let failureRatesKept = 1_024

  static let firstProbeDelay: Duration = .seconds(1)
  static let longestProbeDelay: Duration = .seconds(300)
  /// A task that runs so much longer than twice the longest failure counts as a success.
  static let survivalMargin: Duration = .seconds(1)
  /// A timer cannot be cancelled, so one for the running tasks is set no further ahead.
  static let longestReviewDelay: Duration = .seconds(30)

  static let declinesPerTask = 5
  /// Over all batches and nodes.
  static let declinedPrograms = 4_096
}
