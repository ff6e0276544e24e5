import Digests

/// An identifier for a gossip encryption key that does not reveal the key: the first 8 bytes of the SHA-256 digest of
/// `domain` followed by the key, in hex. Listings, logs and responses show the fingerprint instead of the key.
package struct KeyFingerprint: Hashable, Sendable, CustomStringConvertible {
  private static let shownBytes = 8
  /// A domain separation prefix, so that the digest is useless in any other context.
  private static let domain = Array("ignareo gossip key ".utf8)

  package let text: String

  init(of key: GossipKey) {
    text = Digest.hex(Array(Digest.rawSHA256(Self.domain + key.bytes).prefix(Self.shownBytes)))
  }

  /// Returns nil unless `text` is 16 lowercase hex digits.
  package init?(_ text: String) {
    guard text.utf8.count == 2 * Self.shownBytes, text.utf8.allSatisfy({ Self.digits.contains($0) }) else { return nil }
    self.text = text
  }

  package var description: String { text }

  private static let digits = Set("0123456789abcdef".utf8)
}

extension GossipKey {
  package var fingerprint: KeyFingerprint { KeyFingerprint(of: self) }
}
