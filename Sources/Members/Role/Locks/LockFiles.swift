import Flags
import Loop

/// Which files lock a member: by their own flags, or all in the folder that `ignareo certs issue` made.
package struct LockFiles: Sendable, Equatable {
  /// What such a folder holds.
  package enum Name {
    package static let certificate = "certificate.pem"
    package static let key = "key.pem"
    package static let authorities = "authorities.pem"
    package static let gossipKey = "gossip.key"
    package static let tokens = "tokens"
    /// In the authority's own folder alone.
    package static let authorityKey = "authority.key"
  }

  package var certificate: String?
  package var key: String?
  /// Who vouches for the other members.
  package var authorities: String?
  package var tokens: String?

  package init() {}

  /// - Throws: a usage error where the folder is not a member's.
  init(secure folder: String) throws(UsageError) {
    func complaint(_ why: String) -> UsageError { UsageError(origin: "flag --secure", why: "\(folder) \(why)") }
    func has(_ name: String) -> Bool { Directory.exists("\(folder)/\(name)") }
    guard has(Name.certificate) else {
      guard has(Name.authorityKey) else {
        throw complaint("is not a member's credentials directory: `ignareo certs issue NAME` creates one")
      }
      throw complaint(
        "is the CA's own directory, which members must not have: use the subdirectory that "
          + "`ignareo certs issue NAME` creates")
    }
    (certificate, key) = ("\(folder)/\(Name.certificate)", "\(folder)/\(Name.key)")
    (authorities, tokens) = ("\(folder)/\(Name.authorities)", "\(folder)/\(Name.tokens)")
  }

  package var isEmpty: Bool { certificate == nil && tokens == nil }
  /// Others on the machine must not read these.
  var secrets: [String] { [key, tokens].compactMap(\.self) }
}
