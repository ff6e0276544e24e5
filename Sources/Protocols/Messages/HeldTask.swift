/// The reason why a node has not started a task yet.
package enum HoldReason: String, CaseIterable, Sendable {
  /// The task waits for free capacity on the node.
  case capacity
  /// The task waits for its rate or concurrency limit.
  case limit
  /// The task waits for the end of a backoff for its host.
  case backoff
  /// The task waits for a DNS lookup.
  case dns
  /// The task waits for a connection.
  case connection
  /// The task waits for its target host to recover from an outage.
  case hostDown = "host_down"
}

/// A task that a node has accepted from the coordinator but has not started yet. The node reports such tasks to the
/// coordinator, along with the reason why each one waits.
package struct HeldTask: Hashable, Sendable {
  /// The task's index in its batch.
  package var index: Int
  package var reason: HoldReason

  package init(index: Int, reason: HoldReason = .capacity) {
    self.index = index
    self.reason = reason
  }
}
