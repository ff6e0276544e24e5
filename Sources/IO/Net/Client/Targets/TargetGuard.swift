package import Loop

/// The SSRF guard shared by the HTTP clients of a process. It enforces `TargetRules`, the allowlist and denylist of
/// hosts and addresses that requests may go to. It also tracks the listen addresses of the cluster's members (the
/// Ignareo processes) so that they can be denied too.
package final class TargetGuard: Sendable {
  private let rules: TargetRules
  /// The members' listen addresses. The event loop that tracks cluster membership writes them, and every client reads
  /// them. They are denied only if `rules.deniesLocalTargets` is set.
  ///
  /// Guarded by: its lock.
  private let members = Lock<Set<SocketAddress>>([])

  package init(_ rules: TargetRules) { self.rules = rules }

  package func update(members addresses: Set<SocketAddress>) { members.withLock { $0 = addresses } }

  /// Returns the reason why connecting to `host` at `address` is denied, or nil if it is allowed.
  func denial(of host: String, at address: SocketAddress) -> String? {
    let isMemberAddress = rules.deniesLocalTargets && members.withLock { $0.contains(address) }
    return rules.denial(of: host, at: address, isMemberAddress: isMemberAddress)
  }

  /// Returns the reason why a request on `route` is denied, or nil if it is allowed.
  ///
  /// The host that the client connects to (`route.dialed`), which is the proxy if there is one, is denied only if it
  /// has known addresses and all of them are denied. With a proxy, the host in the request's URL (`route.target`) must
  /// be allowed too.
  func denial(of route: Route) -> String? {
    if route.proxy != nil, let denial = denial(behindProxy: route.target) { return denial }
    let denials = route.dialed.addresses.all.map { denial(of: route.dialed.host, at: $0) }
    return denials.allSatisfy { $0 != nil } ? denials.first ?? nil : nil
  }

  /// Returns the reason why a target reached through a proxy is denied, or nil if it is allowed. The target is an IP
  /// literal, or a name that the proxy resolves.
  private func denial(behindProxy target: Origin) -> String? {
    // An IPv6 zone ID only selects the interface, so it is ignored.
    let host = String(target.host.prefix { $0 != "%" })
    if let address = SocketAddress(ip: host, port: target.port) { return denial(of: target.host, at: address) }
    return rules.denial(ofUnresolved: target.host)
  }
}
