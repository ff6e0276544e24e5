import Clockwork

/// Shards that the coordinator abandoned while their node was unreachable. A node that comes back may still be running
/// them, although their tasks have ended or run elsewhere, so the coordinator remembers them in order to cancel them.
struct AbandonedShards: Sendable {
  private var byNode: [String: (shards: [UUIDv7], expiry: Instant)] = [:]

  /// - Parameter expiry: the time by which the node will have canceled the shards on its own.
  mutating func add(_ shards: [UUIDv7], of node: String, until expiry: Instant, at now: Instant) {
    guard !shards.isEmpty else { return }
    if byNode[node] == nil { byNode = byNode.filter { $0.value.expiry > now } }
    byNode[node, default: ([], expiry)].shards += shards
    byNode[node]?.expiry = expiry
  }

  /// Removes and returns the node's abandoned shards.
  mutating func remove(of node: String) -> [UUIDv7] { byNode.removeValue(forKey: node)?.shards ?? [] }
}
