package import Loop

/// Holds the clients of a process to its rules about targets; knows where the cluster's members listen.
package final class TargetGuard: Sendable {
  private let rules: TargetRules
  /// Guarded by: its lock. Told by the loop of the membership, asked by all.
  private let members = Lock<Set<SocketAddress>>([])

  package init(_ rules: TargetRules) { self.rules = rules }

  package func note(members addresses: Set<SocketAddress>) { members.withLock { $0 = addresses } }

  func denial(of host: String, at address: SocketAddress) -> String? {
    let isMembers = rules.guardsInner && members.withLock { $0.contains(address) }
    return rules.denial(of: host, at: address, isMembers: isMembers)
  }

  /// Nil if the route has at least one address that may be dialled.
  func denial(of route: Route) -> String? {
    if route.proxy != nil, let denial = denial(behindProxy: route.target) { return denial }
    let denials = route.dialled.addresses.all.map { denial(of: route.dialled.host, at: $0) }
    return denials.allSatisfy { $0 != nil } ? denials.first ?? nil : nil
  }

  /// Of a host behind a proxy, which is an address or a name that the proxy looks up.
  private func denial(behindProxy target: Origin) -> String? {
    // The zone of an address says only by which way.
    let host = String(target.host.prefix { $0 != "%" })
    if let address = SocketAddress(ip: host, port: target.port) { return denial(of: target.host, at: address) }
    return rules.denial(ofUnresolved: target.host)
  }
}
