/// The reason why a node has not started a task yet.
package enum HoldReason: String, CaseIterable, Sendable {
  case capacity, limit, backoff, dns, connection
  case hostDown = "host_down"
}

/// A task that a node has accepted from the coordinator but has not started yet.
package struct HeldTask: Hashable, Sendable {
  /// The task's index in its batch.
  package var index: Int
  package var reason: HoldReason

  package init(index: Int, reason: HoldReason = .capacity) {
    self.index = index
    self.reason = reason
  }
}
