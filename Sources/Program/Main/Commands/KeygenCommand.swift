import Gossip

/// `ignareo keygen`, which generates a key for encrypting gossip (the cluster's membership protocol).
extension Command {
  static let keygen = Command(
    "keygen", "", "generates a gossip key: 32 bytes in base64",
    examples: ["(umask 077; ignareo keygen > gossip.key)", "ignareo node --gossip-key-file gossip.key"],
    details: """
      Keep the key in a file that only its owner can read, and start every member with it.
      """
  ) { flags in
    try flags.expectOperands(atMost: 0)
    Terminal.write(GossipKey.generate().base64 + "\n")
    return .success
  }
}
