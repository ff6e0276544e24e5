import Swim

/// The kind of network that gossip timings are tuned for: one site (`lan`), the internet (`wan`), or one machine
/// (`local`).
package enum GossipProfile: String, CaseIterable, Sendable {
  case lan, wan, local

  /// Returns the configuration of the SWIM gossip protocol for this profile: the preset of HashiCorp's memberlist,
  /// except that a process at another address can reclaim a dead member's name.
  ///
  /// - Parameter overheadBytes: the overhead that the cluster label and encryption add to each datagram.
  func configuration(overheadBytes: Int = 0) -> Swim.Configuration {
    var configuration: Swim.Configuration =
      switch self {
      case .lan: .lan.withNameReclaim
      case .wan: .wan.withNameReclaim
      case .local: .local.withNameReclaim
      }
    configuration.overheadBytes = overheadBytes
    return configuration
  }
}
