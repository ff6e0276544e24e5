import Clockwork

/// Records the stores (named directories that downloads are saved to) that each node has failed to write to. Until its
/// entry expires, a node gets no tasks for that store, as long as another node can run them.
///
/// An expired entry is kept, so that it can be renewed. There is at most one entry per store and node.
struct FailedStores: Sendable {
  struct Entry: Sendable {
    let store: String
    /// The node's error message, which gives the cause and the fix.
    let message: String
    /// When the entry expires.
    let until: Instant
  }

  private var entries: [NodeID: [Entry]] = [:]
  private var lastExpiry = Instant.zero

  func isEmpty(at now: Instant) -> Bool { now >= lastExpiry }

  func active(on node: NodeID, at now: Instant) -> [Entry] { entries[node]?.filter { now < $0.until } ?? [] }

  func entry(for store: String, on node: NodeID) -> Entry? { entries[node]?.first { $0.store == store } }

  func contains(anyOf stores: [String], on node: NodeID, at now: Instant) -> Bool {
    guard !stores.isEmpty, !isEmpty(at: now) else { return false }
    return entries[node]?.contains { now < $0.until && stores.contains($0.store) } ?? false
  }

  mutating func insert(_ store: String, on node: NodeID, message: String, until: Instant) {
    entries[node]?.removeAll { $0.store == store }
    entries[node, default: []].append(Entry(store: store, message: message, until: until))
    lastExpiry = max(lastExpiry, until)
  }

  /// - Returns: whether there was an entry to remove.
  mutating func remove(_ stores: Set<String>) -> Bool {
    let affected = entries.filter { $0.value.contains { stores.contains($0.store) } }.keys
    for node in affected { entries[node]?.removeAll { stores.contains($0.store) } }
    return !affected.isEmpty
  }

  /// - Returns: whether there was an entry to remove.
  @discardableResult
  mutating func remove(_ node: NodeID) -> Bool { entries.removeValue(forKey: node)?.isEmpty == false }
}
