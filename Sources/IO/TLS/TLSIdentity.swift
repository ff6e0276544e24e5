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

  /// When the first certificate of the chain expires, in seconds since 1970.
  package var notAfter: Int { certificates.map(\.notAfter).min() ?? 0 }

  /// When the CA that signed this chain expires, in seconds since 1970. Other CAs of the bundle do not count, because a
  /// rotation leaves the previous one there. If none of them signed the chain, it is the last one to expire.
  package func notAfter(ofIssuerIn bundle: TLSAuthorities) -> Int? {
    let issuers = certificates.map { own in bundle.certificates.filter { $0.hasIssued(own) } }
    return (issuers.first { !$0.isEmpty } ?? bundle.certificates).map(\.notAfter).max()
  }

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
