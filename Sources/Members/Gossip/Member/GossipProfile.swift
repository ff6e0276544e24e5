import Swim

/// The kind of network that gossip timings are tuned for: one site, the internet, or one machine.
package enum GossipProfile: String, CaseIterable, Sendable {
  case lan, wan, local

  /// Returns the state machine's configuration for this profile.
  ///
  /// - Parameter overheadBytes: the overhead that the label and encryption add to each datagram.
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
