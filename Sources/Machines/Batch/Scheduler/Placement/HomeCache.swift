import Messages

/// Remembers the highest-ranked node of recently routed keys, because a lane with a limit is routed for every few
/// tasks. It is direct-mapped, so a million keys only replace each other. Discard it when the nodes change.
struct HomeCache: Sendable {
  private struct Entry: Sendable {
    let key: TaskKey
    let type: TypeID
    let home: NodeID?
  }

  /// Empty until it is needed.
  private var entries: [Entry?] = []

  /// The node may be unable to run tasks now. Nil if no node has the type.
  mutating func home(of key: TaskKey, _ type: TypeID, _ nodes: borrowing NodeTable) -> NodeID? {
    guard nodes[type].nodes.count > SchedulerLimits.nodesWithoutHomeCache else {
      return nodes[type].ranking.highest(for: key) { _ in true }
    }
    if entries.isEmpty { entries = Array(repeating: nil, count: SchedulerLimits.homesCached) }
    let slot = Int(key.hash % UInt64(SchedulerLimits.homesCached))
    if let entry = entries[slot], entry.key == key, entry.type == type { return entry.home }
    let home = nodes[type].ranking.highest(for: key) { _ in true }
    entries[slot] = Entry(key: key, type: type, home: home)
    return home
  }
}
