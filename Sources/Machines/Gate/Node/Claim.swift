package import Messages

/// One task or request at the gate. It passes in two steps: admission gives it a concurrency slot and lets it look for
/// a connection or worker process; the start lets it act. Both are paced, so no delay in between causes a burst.
package struct Claim: Hashable, Sendable {
  /// A key's tasks and its requests are counted separately.
  package enum Scope: Sendable { case task, request }

  /// What a claim is subject to, and its position in the queue.
  package struct Terms: Equatable, Sendable {
    /// An empty limit needs no lease, and obeys only pauses.
    package var limit: TaskLimit
    /// Higher goes first.
    package var priority: Int
    /// Among equal priorities, lower goes first.
    package var order: Int
    /// How long a request may take; 0 if unknown.
    package var timeoutSeconds: Float

    package init(limit: TaskLimit, priority: Int = 0, order: Int = 0, timeoutSeconds: Float = 0) {
      (self.limit, self.priority, self.order, self.timeoutSeconds) = (limit, priority, order, timeoutSeconds)
    }
  }

  package let key: TaskKey
  package let scope: Scope
  /// Unique within its gate.
  package let id: Int
}
