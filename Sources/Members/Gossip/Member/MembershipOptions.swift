package import HTTP

/// The settings that a cluster member starts with: its name, its addresses and the cluster to join. Members discover
/// and monitor each other by gossip (the memberlist protocol).
package struct MembershipOptions: Sendable {
  /// The member's name in the cluster; nil derives one from the host name and the gossip port, such as `host-7946`.
  package var name: String?
  /// The pattern of member names that this member's certificate allows, with a single `*`, such as `node-*`. If `name`
  /// is nil, the member's name is this pattern with the derived name in place of the `*`.
  package var namePattern = "*"
  /// The name or address of this machine for which gossip listens on the wildcard address. It decides what is
  /// advertised without `advertise`.
  package var ownHost: String?
  /// The host that other members connect to (`--advertise`). If nil, the bound address is advertised, or one of this
  /// machine's addresses if the bound address is a wildcard.
  package var advertise: String?
  /// The gossip port that other members connect to, when NAT maps a different port to the bound one. If nil, the bound
  /// port is advertised.
  package var advertisedPort: UInt16?
  /// The advertise address of the HTTP API; port 0 stands for the bound port. Nil derives the address automatically.
  package var advertisedHTTP: Authority?
  /// The gossip addresses of the seed members to join through (`--join`).
  package var join: [Authority] = []
  /// The kind of network that the gossip timings are tuned for.
  package var profile = GossipProfile.lan
  /// The path of a file with one base64 key per line. The first key encrypts, and all are tried for decryption. Nil
  /// leaves gossip unencrypted.
  package var gossipKeyFile: String?
  /// Whether to record removed gossip keys in a `KeyHistory`. It is true with `--secure DIRECTORY`. Renewing
  /// certificates overwrites that directory, including the key file in it, and so could bring back a removed key.
  package var keepsKeyHistory = false
  /// memberlist's label, which separates clusters on one network; empty for none. At most 255 bytes.
  package var gossipLabel = ""
  /// Whether outgoing gossip is compressed. Compressed incoming gossip is always accepted.
  package var compressesGossip = false

  package init() {}
}
