/// A certificate that this side shows, with what vouches for it, and its key.
package struct TLSIdentity: Sendable {
  let certificates: [PEMReader.Certificate]
  let key: PEMReader.Key

  /// Whom the first certificate of a text is for, as members and as hosts.
  package static func names(in text: String) throws(TLSFailure) -> (members: CertifiedNames, hosts: [String]) {
    let leaf = try PEMReader.certificates(in: text, called: "certificate")[0]
    return (leaf.names, leaf.hosts)
  }

  /// Whom the certificate is for, as members of a cluster and as hosts.
  package var names: CertifiedNames { certificates[0].names }
  package var hosts: [String] { certificates[0].hosts }

  /// How long all that it shows is still valid; less than none where it no longer is.
  package var secondsLeft: Int { certificates.map(\.secondsLeft).min() ?? 0 }

  /// - Parameters:
  ///   - text: the certificate first, those that vouch for it behind it, and the key anywhere, in PEM form.
  ///   - what: what it is, in messages.
  /// - Throws: `ownCertificate` with what is missing or does not fit.
  package init(pem text: String, called what: String = "client certificate") throws(TLSFailure) {
    certificates = try PEMReader.certificates(in: text, called: what)
    key = try PEMReader.key(in: text, called: what)
    guard certificates[0].matches(key) else {
      throw TLSFailure(.ownCertificate, "the \(what) and its key do not match")
    }
  }
}
