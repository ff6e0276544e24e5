package import Messages

/// Represents node features (message versions and stores) as reserved tags, so that routing, waiting and the journal
/// treat them like the tags in a task's `where` field. A store is a named location that tasks save files to or read
/// files from.
extension NodeTag {
  private static let storePrefix = "@store:"
  private static let readStorePrefix = "@read-store:"
  /// One tag for each message version (revision of the protocol between coordinator and node) after `leases`. The
  /// `leases` version needs no tag, because the scheduler checks a task's rate limit directly to decide whether it
  /// needs a node that enforces limits.
  private static let versions = MessageVersion.features.filter { $0.key > MessageVersion.leases }.map {
    (number: $0.key, tag: NodeTag(name: "@messages:\($0.key)", value: ""), features: $0.value)
  }

  package static func store(_ name: String) -> NodeTag { NodeTag(name: storePrefix + name, value: "") }
  private static func readStore(_ name: String) -> NodeTag { NodeTag(name: readStorePrefix + name, value: "") }

  /// Returns a task's own tags plus the reserved tags for the message version and the stores that it needs.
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

  /// The name of the store, if this is the tag of a store that tasks save to.
  var storeName: String? { name.hasPrefix(Self.storePrefix) ? String(name.dropFirst(Self.storePrefix.count)) : nil }

  /// Advice for the user when no node has this tag. Nil unless the tag is reserved.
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
