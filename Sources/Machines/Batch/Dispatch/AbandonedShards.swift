import Clockwork

/// Shards of repeatable tasks that were given up while their node was unreachable. A node that returns still runs them,
/// at the cost of its capacity and of the target's, until it is asked to cancel them.
struct AbandonedShards: Sendable {
  private var byNode: [String: (shards: [UUIDv7], expiry: Instant)] = [:]

  /// - Parameter expiry: when the node will have cancelled them by itself.
  mutating func add(_ shards: [UUIDv7], of node: String, until expiry: Instant, at now: Instant) {
    guard !shards.isEmpty else { return }
    byNode = byNode.filter { $0.value.expiry > now }
    byNode[node] = (shards, expiry)
  }

  mutating func remove(of node: String) -> [UUIDv7] { byNode.removeValue(forKey: node)?.shards ?? [] }
}
