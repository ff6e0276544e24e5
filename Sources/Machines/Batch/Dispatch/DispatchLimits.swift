import Clockwork

/// Timeouts and retry limits for a coordinator's requests to its nodes.
package enum DispatchLimits {
  /// The initial and maximum backoff between tries to re-attach to a shard (resume its result stream) after its
  /// connection broke.
  static let initialAttachBackoff: Duration = .milliseconds(100)
  static let maxAttachBackoff: Duration = .seconds(2)
  /// The default of `--grace`, which is how long a shard waits for an unreachable node. A shard whose tasks are all
  /// safe to repeat never waits longer than this default.
  package static let defaultGrace: Duration = .seconds(60)
  /// The extra time for one last try before a shard is abandoned. A try that is hanging at that point may have started
  /// during the outage, so its failure would prove nothing.
  static let lastTryTimeout: Duration = .seconds(3)
  /// The time in which a restarted coordinator reaches a healthy node.
  static let rejoinTime: Duration = .seconds(5)
  /// How often a shard that waits for an extension checks whether the wait is over.
  static let outageCheckInterval: Duration = .seconds(30)
  /// After this many consecutive refused connections, the node's process is considered gone, along with its shards.
  static let maxAttachRefusals = 3
  /// A margin for clock drift. Of a duration that a node reports, at least this fraction has certainly passed on the
  /// coordinator's clock.
  static let clockDriftFactor = 0.9
  /// The delay before resending a cancellation that a node did not accept, and the number of retries before the shard's
  /// request is aborted.
  static let cancelRetryDelay: Duration = .milliseconds(500)
  static let maxCancelRetries = 20
  /// The maximum number of task indexes in one cancellation request, which keeps the URL short.
  package static let maxIndexesPerCancellation = 200
  /// How long a restarted coordinator waits for the nodes to list the shards that they retain.
  static let takeoverWait: Duration = .seconds(5)
  /// How long a node that has left the cluster gets to finish its running tasks.
  static let leaveDeadline: Duration = .seconds(60)
}
