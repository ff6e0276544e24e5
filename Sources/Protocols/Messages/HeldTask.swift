/// Why a node has not started a task.
package enum HoldReason: String, CaseIterable, Sendable {
  case capacity, limit, backoff, dns, connection
  case hostDown = "host_down"
}

/// A task of a shard that its node has accepted and not started.
package struct HeldTask: Hashable, Sendable {
  package var index: Int
  package var reason: HoldReason

  package init(index: Int, reason: HoldReason = .capacity) {
    self.index = index
    self.reason = reason
  }
}
