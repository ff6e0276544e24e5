import Clockwork

/// Shards of repeatable (safe to run twice) tasks that the coordinator abandoned while their node was unreachable. A
/// node that comes back keeps running these shards, which wastes its capacity and loads the target servers, so the
/// coordinator remembers them in order to cancel them.
struct AbandonedShards: Sendable {
  private var byNode: [String: (shards: [UUIDv7], expiry: Instant)] = [:]

  /// - Parameter expiry: the time by which the node will have canceled the shards on its own.
  mutating func add(_ shards: [UUIDv7], of node: String, until expiry: Instant, at now: Instant) {
    guard !shards.isEmpty else { return }
    byNode = byNode.filter { $0.value.expiry > now }
    byNode[node] = (shards, expiry)
  }

  /// Removes and returns the node's abandoned shards.
  mutating func remove(of node: String) -> [UUIDv7] { byNode.removeValue(forKey: node)?.shards ?? [] }
}
