/// The reason why a node has not started a task yet.
package enum HoldReason: String, CaseIterable, Sendable {
  /// The task waits for, respectively: free capacity on the node, its rate or concurrency limit, the end of a backoff
  /// for its host, a DNS lookup, or a connection.
  case capacity, limit, backoff, dns, connection
  /// The task waits for its target host to recover from an outage.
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
