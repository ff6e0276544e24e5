package import Messages

/// Features of nodes are reserved tags, so that routing, waiting and the journal treat them like a task's `where`.
extension NodeTag {
  private static let storePrefix = "@store:"
  private static let readStorePrefix = "@read-store:"
  /// A lane needs a gate by its limit, and not by a tag.
  private static let versions = MessageVersion.features.filter { $0.key > MessageVersion.leases }.map {
    (number: $0.key, tag: NodeTag(name: "@messages:\($0.key)", value: ""), features: $0.value)
  }

  package static func store(_ name: String) -> NodeTag { NodeTag(name: storePrefix + name, value: "") }
  private static func readStore(_ name: String) -> NodeTag { NodeTag(name: readStorePrefix + name, value: "") }

  /// A task's own tags, and those for the version and the stores that it needs.
  static func adding(version: Int, stores: [String], readStores: [String], to tags: [NodeTag]) -> [NodeTag] {
    guard version > 1, let needed = versions.first(where: { $0.number == version }) else { return tags }
    return (tags + [needed.tag] + stores.map(store) + readStores.map(readStore)).sorted { $0.name < $1.name }
  }

  /// The reserved tags of a node.
  package static func features(of load: MemberLoad) -> [String: String] {
    let stores = load.stores.map(store) + load.readStores.map(readStore)
    let tags = stores + versions.filter { $0.number <= load.version }.map(\.tag)
    return Dictionary(tags.map { ($0.name, $0.value) }) { $1 }
  }

  /// Nil unless this is the tag of a store that tasks save to.
  var storeName: String? { name.hasPrefix(Self.storePrefix) ? String(name.dropFirst(Self.storePrefix.count)) : nil }

  /// What to do when no node has this tag; nil unless it is reserved.
  var remedy: String? {
    if let version = Self.versions.first(where: { $0.tag == self }) {
      return "no node supports \(version.features); upgrade one"
    }
    if name.hasPrefix(Self.readStorePrefix), case let store = name.dropFirst(Self.readStorePrefix.count) {
      return "no node may read the store '\(store)'; start one with --read-store \(store)=DIR"
    }
    return storeName.map { "no node has the store '\($0)'; start one with --store \($0)=DIR" }
  }
}
