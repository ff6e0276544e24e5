import JSON

/// Records that another coordinator may already have run tasks of a batch that this coordinator's journal lists as
/// unsent. Sending those tasks could therefore run them twice.
package struct BatchDoubt: Sendable, Equatable {
  package enum Cause: String, Sendable {
    /// The journal is a copy or a restored backup.
    case restored
    /// A node has seen a newer copy of the journal, from a coordinator with the same identity.
    case stale
    /// Another coordinator with the same identity was running.
    case twin
  }

  /// What happens to the unfinished tasks that are not safe to repeat.
  package enum Decision: String, Sendable {
    /// The batch is paused until an operator decides.
    case pending
    /// The tasks end with the status `unknown`.
    case abandon
    /// The tasks are sent anyway, at the risk of running twice.
    case resend
  }

  package let cause: Cause
  /// The end (exclusive) of the affected task indexes. Tasks from this index on were added after the problem was
  /// detected, so no other coordinator has them.
  package let bound: Int
  package var decision = Decision.pending

  /// - Parameter growsAutomatically: whether the batch gains tasks without a client, from a pool (a stored collection
  ///   of task inputs) or from its own results. If so, the other coordinator may have run later tasks too.
  package init(_ cause: Cause, tasks: Int, growsAutomatically: Bool) {
    self.cause = cause
    bound = growsAutomatically ? Int(UInt32.max) : tasks
  }

  init?(_ value: JSONValue) {
    guard let cause = value["cause"]?.string.flatMap(Cause.init), let bound = value["bound"]?.int, bound >= 0,
      let decision = value["decision"]?.string.flatMap(Decision.init)
    else { return nil }
    self.cause = cause
    self.bound = bound
    self.decision = decision
  }

  func write(into object: inout JSONWriter) {
    object.member("cause", cause.rawValue)
    object.member("bound", bound)
    object.member("decision", decision.rawValue)
  }
}
