package import HTTP

/// What a member is told at its start of the cluster and of its place there.
package struct MembershipOptions: Sendable {
  /// The member's name in the cluster; nil takes the host's name and the gossip port, as `host-7946`.
  package var name: String?
  /// What a name must look like that is taken from the host's: its certificate's, with one `*`.
  package var namePattern = "*"
  /// Where gossip listens, UDP and TCP on one port; port 0 picks one that is free for both.
  package var gossip: Authority
  /// The host that others dial; nil takes the bound one, and this machine's own address where that is a wildcard.
  package var advertise: String?
  /// The gossip port that others connect to, if NAT maps it; nil takes the bound one.
  package var advertisedPort: UInt16?
  /// Where others connect to the HTTP API; port 0 takes the bound one.
  package var advertisedHTTP: Authority?
  /// Whether gossip is encrypted, and the API requires TLS and credentials.
  package var isSecured = false
  package var join: [Authority] = []
  package var profile = GossipProfile.lan
  /// A file of base64 keys, one a line: the first encrypts, all are tried. nil: gossip in the clear.
  package var gossipKeyFile: String?
  /// Set for a member with a credentials directory, which renewals overwrite: see `KeyHistory`.
  package var keepsKeyHistory = false
  /// Keeps clusters apart that can reach each other; empty for none. At most 255 bytes.
  package var gossipLabel = ""
  /// Whether gossip is compressed on its way out; what comes in is read either way.
  package var compressesGossip = false

  /// The contract's defaults for a role.
  package init(role: MemberRole) {
    gossip = Authority(host: "127.0.0.1", port: role == .node ? 7947 : 7946)
  }
}
