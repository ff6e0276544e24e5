/// The times that a node and its coordinator must agree on, so that a task has stopped by the time it is `unknown`.
package enum GraceLimits {
  /// A shard's connection counts as broken when the coordinator's host acknowledges no data for this long. The node
  /// sends data every second.
  package static let ackTimeout = Duration.seconds(15)
  /// A re-attachment counts only once it has lasted for `probation`. The shorter timeout applies during that time, so
  /// that a response which never arrives breaks the connection first.
  package static let probation = Duration.seconds(5)
  package static let probationAckTimeout = Duration.seconds(3)
  /// The latest that a node's grace period begins after the connection to its coordinator was cut.
  package static let noticeTime = ackTimeout + .seconds(1)
  /// How long a task may need to stop, which is longest for a worker that has to be killed.
  package static let killTime = Duration.seconds(6)
  /// How long a task may outlive `--grace` on a silent node.
  package static let stopMargin = noticeTime + probation + killTime

  /// The time that a non-restartable task gets after `--grace`, if its node knows that the coordinator's process is
  /// gone.
  ///
  /// - Parameter timeout: the task's timeout, or nil if it is not known.
  package static func `extension`(forTimeout timeout: Duration?) -> Duration {
    min(timeout ?? maxExtension, maxExtension)
  }

  private static let maxExtension = Duration.seconds(3_600)
}
