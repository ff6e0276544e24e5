package import Gossip
package import HTTP

/// One of the two ports on which a member listens.
package enum MemberPort: CaseIterable, Sendable {
  case http, gossip

  var flag: String { self == .http ? "--http" : "--gossip" }

  /// The address of a member that lacks the port's flag. A node's seeds may change the host: see `MemberAddresses`.
  package func defaultAddress(for role: MemberRole) -> Authority {
    switch self {
    case .http: Authority(host: "127.0.0.1", port: role == .node ? 55568 : 55555)
    case .gossip: Authority(host: "127.0.0.1", port: role == .node ? 7947 : 7946)
    }
  }
}
