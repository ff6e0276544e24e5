import Batch
import Messages

/// A node's own tags together with the reserved ones for its features.
struct ReportedTags {
  let all: [String: String]
  private let own: [String: String]
  private let version: Int
  private let stores: [String]
  private let readStores: [String]

  init(_ own: [String: String], _ load: MemberLoad) {
    (self.own, version, stores, readStores) = (own, load.version, load.stores, load.readStores)
    all = own.merging(NodeTag.features(of: load)) { $1 }
  }

  /// Most polls change no tag. Keeping the dictionary also lets the scheduler compare it by identity.
  func updated(_ own: [String: String], _ load: MemberLoad) -> ReportedTags {
    let isSame = own == self.own && (version, stores, readStores) == (load.version, load.stores, load.readStores)
    return isSame ? self : ReportedTags(own, load)
  }
}
