import Flags
import Loop

/// The paths of a cluster member's credential files, for TLS and API authentication. They come from individual flags,
/// or from the `--secure` directory that `ignareo certs issue` created.
package struct CredentialFiles: Sendable, Equatable {
  /// The file names in a credentials directory.
  package enum Name {
    package static let certificate = "certificate.pem"
    package static let key = "key.pem"
    package static let caBundle = "authorities.pem"
    package static let gossipKey = "gossip.key"
    package static let tokens = "tokens"
    /// The CA's private key. It exists only in the CA's own directory, never in a member's.
    package static let caKey = "authority.key"
  }

  package var certificate: String?
  package var key: String?
  /// The CA bundle for verifying other members' certificates (mTLS).
  package var caBundle: String?
  /// The file that lists the accepted API tokens.
  package var tokens: String?

  package init() {}

  /// Uses the standard file names in `directory`, the value of `--secure`.
  ///
  /// - Throws: a usage error if `directory` is not a member's credentials directory.
  init(secure directory: String) throws(UsageError) {
    func usageError(_ why: String) -> UsageError { UsageError(origin: "flag --secure", reason: "\(directory) \(why)") }
    func has(_ name: String) -> Bool { Directory.exists("\(directory)/\(name)") }
    guard has(Name.certificate) else {
      guard has(Name.caKey) else {
        throw usageError("is not a member's credentials directory: `ignareo certs issue NAME` creates one")
      }
      throw usageError(
        "is the CA's own directory, which members must not have: use the subdirectory that "
          + "`ignareo certs issue NAME` creates")
    }
    certificate = "\(directory)/\(Name.certificate)"
    key = "\(directory)/\(Name.key)"
    caBundle = "\(directory)/\(Name.caBundle)"
    tokens = "\(directory)/\(Name.tokens)"
  }

  package var isEmpty: Bool { certificate == nil && tokens == nil }
  /// The files that other users on the machine must not be able to read.
  var secrets: [String] { [key, tokens].compactMap(\.self) }
}
