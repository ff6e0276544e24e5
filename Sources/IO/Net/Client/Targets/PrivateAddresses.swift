import Loop

/// The addresses that are not routed on the public internet. A public site must not be able to direct the client to
/// them, for example with a redirect (SSRF).
enum PrivateAddresses {
  /// Whether none (`public`), some (`mixed`) or all (`private`) of a host's addresses are private.
  enum AddressScope { case `public`, mixed, `private` }

  /// The error message for a request that is refused because its address is private.
  static let denialMessage = "a public site may not send requests to a private address"

  /// The private ranges of RFC 1918, RFC 6598 and RFC 4193. Loopback, link-local and cloud metadata addresses count as
  /// private too; `TargetRules.isLocal` recognizes those.
  private static let networks = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    .compactMap(AddressRange.init)

  static func contain(_ address: SocketAddress) -> Bool {
    TargetRules.isLocal(address) || networks.contains { $0.contains(address.effectiveAddress) }
  }

  /// Returns whether the addresses of the route's target (the host in the request's URL) are public, private or mixed.
  /// A proxy resolves names itself, so through a proxy only IP literals and well-known local names can be recognized as
  /// private.
  static func scope(of route: Route) -> AddressScope {
    let addresses = route.targetAddresses
    let count = addresses.count(where: contain)
    return count == 0 ? .public : count == addresses.count ? .private : .mixed
  }
}

/// A record of whether the hops of a request (the initial request and its redirects) went to private addresses. The
/// caller uses it to find out whether a site is on a private network.
///
/// Guarded by: the event loop of the client that runs the request.
package final class AddressLog: @unchecked Sendable {
  /// Whether every hop so far had only private addresses; false before the first hop.
  package private(set) var isPrivate = false
  /// Whether the latest hop had only addresses in the local ranges of `TargetRules`.
  package private(set) var isLocal = false
  /// Whether a hop was refused because its address is private.
  package private(set) var hasRefusal = false
  private var hasPublicHop = false

  package init() {}

  package func recordRefusal() { hasRefusal = true }

  /// Records a response that came from this machine without a connection.
  package func recordLocalResponse() {
    isPrivate = !hasPublicHop
    isLocal = true
  }

  func record(_ route: Route) {
    hasPublicHop = hasPublicHop || PrivateAddresses.scope(of: route) != .private
    isPrivate = !hasPublicHop
    isLocal = route.hasOnlyTargets(where: TargetRules.isLocal)
  }
}

extension HTTPClientRequest {
  /// Records a hop's addresses in `addressLog`. If `staysPublic` is set and the addresses are all public, also forbids
  /// private addresses for the following hops. Call this method for each hop that has passed the SSRF checks.
  mutating func recordAddresses(of route: Route) {
    addressLog?.record(route)
    if staysPublic, PrivateAddresses.scope(of: route) == .public { forbidsPrivateAddresses = true }
  }
}
