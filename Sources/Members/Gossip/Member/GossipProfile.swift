import Swim

/// Which network the gossip's timings are for: one site, the internet, or one machine.
package enum GossipProfile: String, CaseIterable, Sendable {
  case lan, wan, local

  /// The machine's figures for this profile.
  ///
  /// - Parameter wrappingBytes: what each datagram grows by on its way out.
  func figures(wrappingBytes: Int = 0) -> Swim.Configuration {
    var figures: Swim.Configuration =
      switch self {
      case .lan: .lan.asRun
      case .wan: .wan.asRun
      case .local: .local.asRun
      }
    figures.wrappingBytes = wrappingBytes
    return figures
  }
}
