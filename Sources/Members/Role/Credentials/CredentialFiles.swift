import Flags
import Loop
import Net

/// The paths of a cluster member's credential files, for TLS and API authentication. They come from individual flags,
/// or from the `--secure` directory that `ignareo certs issue` created.
package struct CredentialFiles: Sendable, Equatable {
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
    guard has(CredentialFileName.certificate) else {
      guard has(CredentialFileName.caKey) else {
        throw usageError("is not a member's credentials directory: `ignareo certs issue NAME` creates one")
      }
      throw usageError(
        "is the CA's own directory, which members must not have: use the subdirectory that "
          + "`ignareo certs issue NAME` creates")
    }
    certificate = "\(directory)/\(CredentialFileName.certificate)"
    key = "\(directory)/\(CredentialFileName.key)"
    caBundle = "\(directory)/\(CredentialFileName.caBundle)"
    tokens = "\(directory)/\(CredentialFileName.tokens)"
  }

  package var isEmpty: Bool { certificate == nil && tokens == nil }
  var authenticatesClients: Bool { tokens != nil || caBundle != nil }
  /// The files that other users on the machine must not be able to read.
  var secrets: [String] { [key, tokens].compactMap(\.self) }
}
