import Batch
import Messages

/// The tags by which tasks can select a node: the node's configured tags, plus reserved tags that describe its
/// features.
struct ReportedTags {
  let all: [String: String]
  private let configuredTags: [String: String]
  private let version: Int
  /// The names of the node's stores (download destinations), from which some feature tags are derived.
  private let stores: [String]
  /// The names of the stores that the node's tasks may upload from.
  private let readStores: [String]

  init(_ configuredTags: [String: String], _ load: MemberLoad) {
    self.configuredTags = configuredTags
    version = load.version
    stores = load.stores
    readStores = load.readStores
    all = configuredTags.merging(NodeTag.features(of: load)) { $1 }
  }

  /// Returns `self` if no tag has changed, as after most polls. Reusing the dictionary also lets the scheduler compare
  /// it by identity.
  func updated(_ configuredTags: [String: String], _ load: MemberLoad) -> ReportedTags {
    let isSame =
      configuredTags == self.configuredTags
      && (version, stores, readStores) == (load.version, load.stores, load.readStores)
    return isSame ? self : ReportedTags(configuredTags, load)
  }
}
