import Batch
import Messages

/// The tags by which tasks can select a node: the node's configured tags, plus reserved tags that describe its
/// stores.
struct ReportedTags {
  let all: [String: String]
  private let configuredTags: [String: String]
  /// The names of the node's stores (download destinations).
  private let stores: [String]
  /// The names of the stores that the node's tasks may upload from.
  private let readStores: [String]

  init(_ configuredTags: [String: String], _ load: MemberLoad) {
    self.configuredTags = configuredTags
    stores = load.stores
    readStores = load.readStores
    all = configuredTags.merging(NodeTag.stores(of: load)) { $1 }
  }

  /// Returns `self` if no tag has changed, as after most polls. Reusing the dictionary also lets the scheduler compare
  /// it by identity.
  func updated(_ configuredTags: [String: String], _ load: MemberLoad) -> ReportedTags {
    let isSame = configuredTags == self.configuredTags && (stores, readStores) == (load.stores, load.readStores)
    return isSame ? self : ReportedTags(configuredTags, load)
  }
}
