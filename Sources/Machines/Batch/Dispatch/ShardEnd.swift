import Clockwork

/// The reason why a shard is no longer in flight on its node.
package enum ShardEnd: Sendable, Equatable {
  /// The node reported that it has sent all results.
  case finished
  /// The connection broke, or the node is gone. Unfinished tasks may have had side effects.
  case broken
  /// Like `broken`, but the node's process is known to be gone, because connections are refused or the process that
  /// responds does not know the shard.
  case died
  /// Like `broken`, but the node left the cluster gracefully, so no task is suspected of crashing it.
  case left
  /// The node's response could not be parsed. Like `broken`, but it counts as an attempt of each unfinished task,
  /// because one of those tasks may have caused the malformed response.
  case garbled
  /// No task started, because no connection was made or the node responded with a status other than 200.
  case notSent
  /// The node accepted no tasks, and can be tried again later (503 with Retry-After).
  case refused(retryAfter: Duration)
  /// The shard was not sent, because none of its tasks is needed any longer.
  case recalled
  /// The coordinator could not send the shard for a reason of its own, such as an unreadable journal. The node is not
  /// to blame, and the batch backs off for a while.
  case withheld

  /// Whether it is certain that none of the shard's tasks started.
  package var startedNoTasks: Bool {
    switch self {
    case .notSent, .refused, .recalled, .withheld: true
    default: false
    }
  }
}
