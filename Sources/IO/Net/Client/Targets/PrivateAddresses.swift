import Loop

/// The addresses that the internet does not route, and to which a public site therefore must not send a client (SSRF).
enum PrivateAddresses {
  enum Reach { case `public`, mixed, `private` }

  static let denial = "a public site may not send requests to a private address"

  /// RFC 1918, RFC 6598 and RFC 4193. `TargetRules` has loopback, link-local addresses and metadata endpoints.
  private static let networks = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    .compactMap(AddressRange.init)

  static func contain(_ address: SocketAddress) -> Bool {
    TargetRules.isInner(address) || networks.contains { $0.contains(address.meant) }
  }

  /// A proxy looks names up itself, so behind one only addresses and local names are known to be private.
  static func reach(of route: Route) -> Reach {
    let target = route.target
    guard route.proxy == nil else {
      let literal = SocketAddress(ip: String(target.host.prefix { $0 != "%" }), port: target.port)
      return literal.map(contain) ?? TargetRules.isInner(host: target.host) ? .private : .public
    }
    let count = target.addresses.all.count(where: contain)
    return count == 0 ? .public : count == target.addresses.all.count ? .private : .mixed
  }
}

/// Learns from the hops of a request whether its site is in a private network.
///
/// Guarded by: the loop of the client that runs the request.
package final class AddressLog: @unchecked Sendable {
  /// False before the first hop.
  package private(set) var isPrivate = false
  /// Whether a hop was refused because its address is private.
  package private(set) var hasRefusal = false
  private var hasPublicHop = false

  package init() {}

  package func recordRefusal() { hasRefusal = true }

  func record(_ route: Route) {
    hasPublicHop = hasPublicHop || PrivateAddresses.reach(of: route) != .private
    isPrivate = !hasPublicHop
  }
}

extension HTTPClientRequest {
  /// Call it for each hop that is allowed.
  mutating func recordAddresses(of route: Route) {
    addressLog?.record(route)
    if staysPublic, PrivateAddresses.reach(of: route) == .public { forbidsPrivateAddresses = true }
  }
}
