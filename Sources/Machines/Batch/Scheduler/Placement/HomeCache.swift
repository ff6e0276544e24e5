import Messages

/// Caches the home of recently routed keys. A key identifies a host or a group of tasks that share a rate limit, and
/// its home is the node that ranks highest for it in rendezvous hashing.
///
/// The cache pays off because rate-limited tasks are routed again after every few tasks sent. It is direct-mapped, so
/// its size stays fixed even with millions of keys. Discard it when the set of nodes changes.
struct HomeCache: Sendable {
  private struct Entry: Sendable {
    let key: TaskKey
    let type: TypeID
    let home: NodeID?
  }

  /// Allocated on first use.
  private var entries: [Entry?] = []

  /// Returns the key's home, which may be unable to accept tasks right now. Returns nil if no node supports the task
  /// type.
  mutating func home(of key: TaskKey, _ type: TypeID, _ nodes: borrowing NodeTable) -> NodeID? {
    guard nodes[type].nodes.count > SchedulerLimits.maxNodesWithoutHomeCache else {
      return nodes[type].ranking.highest(for: key) { _ in true }
    }
    if entries.isEmpty { entries = Array(repeating: nil, count: SchedulerLimits.homeCacheSize) }
    let slot = Int(key.hash % UInt64(SchedulerLimits.homeCacheSize))
    if let entry = entries[slot], entry.key == key, entry.type == type { return entry.home }
    let home = nodes[type].ranking.highest(for: key) { _ in true }
    entries[slot] = Entry(key: key, type: type, home: home)
    return home
  }
}
