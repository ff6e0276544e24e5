package import Messages

/// Represents a node's stores as reserved tags, so that routing, waiting and the journal treat them like the tags in a
/// task's `where` field. A store is a named location that tasks save files to or read files from.
extension NodeTag {
  private static let storePrefix = "@store:"
  private static let readStorePrefix = "@read-store:"

  package static func store(_ name: String) -> NodeTag { NodeTag(name: storePrefix + name, value: "") }
  private static func readStore(_ name: String) -> NodeTag { NodeTag(name: readStorePrefix + name, value: "") }

  /// Returns a task's own tags plus the reserved tags of the stores that it needs.
  static func adding(stores: [String], readStores: [String], to tags: [NodeTag]) -> [NodeTag] {
    guard !stores.isEmpty || !readStores.isEmpty else { return tags }
    return (tags + stores.map(store) + readStores.map(readStore)).sorted { $0.name < $1.name }
  }

  /// The reserved tags of a node.
  package static func stores(of load: MemberLoad) -> [String: String] {
    Dictionary((load.stores.map(store) + load.readStores.map(readStore)).map { ($0.name, $0.value) }) { $1 }
  }

  /// The name of the store, if this is the tag of a store that tasks save to.
  var storeName: String? { name.hasPrefix(Self.storePrefix) ? String(name.dropFirst(Self.storePrefix.count)) : nil }

  /// Advice for the user when no node has this tag. Nil unless the tag is reserved.
  var remedy: String? {
    if name.hasPrefix(Self.readStorePrefix), case let store = name.dropFirst(Self.readStorePrefix.count) {
      return "no node may read the store '\(store)'; start one with --read-store \(store)=DIR"
    }
    return storeName.map { "no node has the store '\($0)'; start one with --store \($0)=DIR" }
  }
}
