/// Thresholds, timeouts and size limits for suspensions. A suspension keeps one kind of task off a node that fails it
/// while other nodes (its peers) do not. Occasional test tasks (probes) show whether the node has recovered.
enum SuspensionLimits {
  /// The minimum number of consecutive failures, or of requests without a response, that suspends a node.
  static let failuresToSuspend = 5
  /// A node is suspended if, at its peers' failure rate, the probability of its consecutive failures is below this.
  static let streakProbabilityThreshold = 1e-6
  /// A node's failed attempts count toward its average task duration only if its peers' failure rate is at least this.
  static let commonFailureRate = 0.5

  /// Failure rates are tracked per combination of task type and tags. With more entries than this, an entry is
  /// discarded as soon as the last batch that uses it ends.
  static let maxRetainedFailureRates = 1_024

  static let firstProbeDelay: Duration = .seconds(1)
  static let maxProbeDelay: Duration = .seconds(300)
  /// A running task counts as a success once it has lasted twice as long as the longest failure, plus this margin.
  static let survivalMargin: Duration = .seconds(1)
  /// The longest delay before a suspended node's running tasks are checked. It is capped because timers cannot be
  /// cancelled.
  static let maxReviewDelay: Duration = .seconds(30)

  /// How often a task may be requeued without using an attempt because a node cannot load its uploaded program.
  static let maxDeclinesPerTask = 5
  /// The most suspensions for programs that failed to load, over all batches and nodes.
  static let maxDeclinedPrograms = 4_096
}
