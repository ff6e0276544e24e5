import HTTP
package import Loop

/// The SSRF guard shared by the HTTP clients of a process. It enforces `TargetRules`, and keeps redirects from leading
/// inward: to a member of the cluster, or from another machine to a local address. A member that it does not know
/// refuses the request itself (`RedirectMark`).
package final class TargetGuard: Sendable {
  private let rules: TargetRules
  /// The members' listen addresses, in canonical form. The event loop that tracks cluster membership writes them, and
  /// every client reads them.
  ///
  /// Guarded by: its lock.
  private let members = Lock<Set<SocketAddress>>([])

  package init(_ rules: TargetRules = TargetRules()) { self.rules = rules }

  package func update(members addresses: [SocketAddress]) {
    let canonical = Set(addresses.map(\.canonical))
    members.withLock { $0 = canonical }
  }

  /// Returns the reason why a request on `route` is denied, or nil if it is allowed.
  ///
  /// The host that the client connects to (`route.dialed`), which is the proxy if there is one, is denied only if it
  /// has known addresses and all of them are denied. With a proxy, the host in the request's URL (`route.target`) must
  /// be allowed too.
  func denial(of route: Route, after redirects: RedirectTrail) -> String? {
    guard !rules.isEmpty || !redirects.isEmpty else { return nil }
    if route.proxy != nil, let denial = denial(behindProxy: route.target, after: redirects) { return denial }
    let denials = route.dialed.addresses.all.map { denial(ofDialing: $0, on: route, after: redirects) }
    return denials.allSatisfy { $0 != nil } ? denials.first ?? nil : nil
  }

  /// Returns the reason why connecting to `address`, which belongs to `route.dialed`, is denied; nil if it is allowed.
  func denial(ofDialing address: SocketAddress, on route: Route, after redirects: RedirectTrail) -> String? {
    if let denial = denial(of: route.dialed.host, at: address) { return denial }
    // The user has chosen the proxy, so no redirect leads to it.
    return route.proxy == nil ? denial(ofRedirectTo: route.target.host, at: address, after: redirects) : nil
  }

  /// Returns the reason why a target reached through a proxy is denied, or nil if it is allowed. The target is an IP
  /// literal, or a name that the proxy resolves.
  private func denial(behindProxy target: Origin, after redirects: RedirectTrail) -> String? {
    let byRules =
      if let address = target.literalAddress { denial(of: target.host, at: address) } else {
        rules.denial(ofUnresolved: target.host)
      }
    return byRules ?? target.presumedAddress.flatMap { denial(ofRedirectTo: target.host, at: $0, after: redirects) }
  }

  private func denial(of host: String, at address: SocketAddress) -> String? {
    guard !rules.isEmpty else { return nil }
    return rules.denial(of: host, at: address, isMemberAddress: rules.deniesLocalTargets && isMember(address))
  }

  /// Returns the reason why the latest of `redirects` may not lead to `host` at `address`, or nil if it may.
  func denial(ofRedirectTo host: String, at address: SocketAddress, after redirects: RedirectTrail) -> String? {
    guard !redirects.isEmpty, !rules.allows(host, at: address) else { return nil }
    // A standby redirects to the active coordinator.
    if isMember(address) { return redirects.source.map(isMember) == true ? nil : Self.denial(ofRedirectToMember: host) }
    // A local application may send its client to a public login, which sends it back.
    guard TargetRules.isLocal(address), redirects.source.map(TargetRules.isLocal) != true,
      !redirects.hasVisited(address)
    else { return nil }
    return "a redirect from another address may not lead to a loopback, link-local or cloud metadata address; "
      + Self.remedy(host)
  }

  /// Whether an allow rule lets any redirect lead to the route's target.
  func exempts(_ route: Route) -> Bool {
    let host = route.target.host
    // A rule for 127.0.0.1 suffices for `localhost`, which has the address `::1` too.
    return rules.allows(host)
      || route.hasOnlyTargets { rules.allows(host, at: $0) || rules.allows(host, at: $0.canonical) }
  }

  static func denial(ofRedirectToMember host: String) -> String {
    "a redirect may not lead to a member of a cluster; \(remedy(host))"
  }

  private static func remedy(_ host: String) -> String {
    "to allow it, start the node, or a job without a cluster, with --allow-target \(host)"
  }

  private func isMember(_ address: SocketAddress) -> Bool { members.withLock { $0.contains(address.canonical) } }
}

/// The addresses that have redirected a request so far.
struct RedirectTrail {
  /// In order. An address is nil if it is unknown, as when a proxy has resolved the name.
  private var addresses: [SocketAddress?] = []

  var isEmpty: Bool { addresses.isEmpty }
  /// The address from which the latest redirect came.
  var source: SocketAddress? { addresses.last ?? nil }

  mutating func append(_ address: SocketAddress?) { addresses.append(address) }
  /// Records a redirect that an earlier request has received. No member has port 0.
  mutating func append(earlier source: RedirectSource) { append(source == .local ? .loopback(port: 0) : nil) }
  func hasVisited(_ address: SocketAddress) -> Bool { addresses.contains { $0?.canonical == address.canonical } }
}

extension SocketAddress {
  /// One form for all the addresses that lead to this machine's loopback interface, such as `::1` and `0.0.0.0`.
  fileprivate var canonical: SocketAddress { isLoopback || isUnspecified ? .loopback(port: port) : self }
}

extension Origin {
  /// The host as an address, if it is an IP literal. An IPv6 zone ID only selects the interface, so it is ignored.
  var literalAddress: SocketAddress? { SocketAddress(ip: String(host.prefix { $0 != "%" }), port: port) }

  /// The address as far as it is known without resolving the host, which a proxy does itself. A well-known local name
  /// counts as loopback.
  var presumedAddress: SocketAddress? {
    literalAddress ?? (TargetRules.isLocal(host: host) ? .loopback(port: port) : nil)
  }
}

extension Route {
  /// The addresses of the host in the request's URL, as far as they are known.
  var targetAddresses: [SocketAddress] {
    proxy == nil ? target.addresses.all : target.presumedAddress.map { [$0] } ?? []
  }

  /// Whether the target has known addresses, and all of them satisfy `predicate`.
  func hasOnlyTargets(where predicate: (SocketAddress) -> Bool) -> Bool {
    let addresses = targetAddresses
    return !addresses.isEmpty && addresses.allSatisfy(predicate)
  }
}
