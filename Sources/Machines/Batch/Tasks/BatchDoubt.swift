import JSON

/// Another coordinator may have run tasks of this batch that the journal lists as unsent.
package struct BatchDoubt: Sendable, Equatable {
  package enum Cause: String, Sendable {
    /// The data comes from a backup.
    case restored
    /// A node has seen newer data with the same identity.
    case stale
    /// Another coordinator with the same identity was running.
    case twin
  }

  /// What becomes of the unfinished non-repeatable tasks.
  package enum Decision: String, Sendable {
    /// The batch is paused until an operator decides.
    case pending
    /// They end `unknown`.
    case abandon
    case resend
  }

  package let cause: Cause
  /// Tasks from this index on were added later, so no other coordinator has them.
  package let bound: Int
  package var decision = Decision.pending

  /// - Parameter growsByItself: from pools or results. The other coordinator may then have run later tasks, too.
  package init(_ cause: Cause, tasks: Int, growsByItself: Bool) {
    (self.cause, bound) = (cause, growsByItself ? Int(UInt32.max) : tasks)
  }

  init?(_ value: JSONValue) {
    guard let cause = value["cause"]?.string.flatMap(Cause.init), let bound = value["bound"]?.int, bound >= 0,
      let decision = value["decision"]?.string.flatMap(Decision.init)
    else { return nil }
    (self.cause, self.bound, self.decision) = (cause, bound, decision)
  }

  func write(into object: inout JSONWriter) {
    object.member("cause", cause.rawValue)
    object.member("bound", bound)
    object.member("decision", decision.rawValue)
  }
}
