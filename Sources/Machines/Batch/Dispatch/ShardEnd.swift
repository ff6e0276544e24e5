import Clockwork

/// Why an exchange that carried a shard is over.
package enum ShardEnd: Sendable, Equatable {
  /// The node said that it has told everything.
  case finished
  /// The connection broke, or the node is gone: what was under way may have acted.
  case broken
  /// As `broken`, and the process that had it is gone: nobody listens there, or who answers now does not know it.
  case died
  /// As `broken`, by a node that has left in good order: no task of it is to blame for that.
  case left
  /// The node's answer could not be understood. As `broken`, but counted as an attempt of each task without an end: one
  /// of them may be what makes the answer so.
  case garbled
  /// Nothing of the shard reached a task: no connection was made, or the node answered with something else than 200.
  case notSent
  /// The node took nothing and may be asked again later (503 with Retry-After).
  case refused(retryAfter: Duration)
  /// It was not sent, for nothing of it is wanted any more.
  case recalled
  /// The coordinator itself could not send it: that says nothing of the node, and the batch rests for a while.
  case withheld

  /// Whether none of its tasks can have begun.
  package var tookNothing: Bool {
    switch self {
    case .notSent, .refused, .recalled, .withheld: true
    default: false
    }
  }
}
