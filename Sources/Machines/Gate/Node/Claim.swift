package import Messages

/// One task or request at the `HostGate`, which enforces rate and concurrency limits for each key (a host or a custom
/// name). A claim passes the gate in two steps. Admission gives it a concurrency slot and lets it look for a connection
/// or worker process, and the start lets it act. Both steps are paced, so no delay in between causes a burst.
package struct Claim: Hashable, Sendable {
  /// A key's tasks and its requests are counted separately.
  package enum Scope: Sendable { case task, request }

  /// The limit that applies to a claim, and its position in the queue.
  package struct Terms: Equatable, Sendable {
    /// With an empty limit, the claim needs no lease (the coordinator's grant to use the key's limit), and waits only
    /// for a `Retry-After`.
    package var limit: TaskLimit
    /// Higher goes first.
    package var priority: Int
    /// Among equal priorities, lower goes first.
    package var order: Int
    /// How long a request may take; 0 if unknown.
    package var timeoutSeconds: Float

    package init(limit: TaskLimit, priority: Int = 0, order: Int = 0, timeoutSeconds: Float = 0) {
      self.limit = limit
      self.priority = priority
      self.order = order
      self.timeoutSeconds = timeoutSeconds
    }
  }

  package let key: TaskKey
  package let scope: Scope
  /// Unique within its gate.
  package let id: Int
}
