/// The file names in a credentials directory.
package enum CredentialFileName {
  package static let certificate = "certificate.pem"
  package static let key = "key.pem"
  package static let caBundle = "authorities.pem"
  package static let gossipKey = "gossip.key"
  package static let tokens = "tokens"
  /// The CA's private key. It exists only in the CA's own directory, never in a member's.
  package static let caKey = "authority.key"
}
