/// A certificate chain and its private key, which a client or server presents to its peer.
package struct TLSIdentity: Sendable {
  let certificates: [PEMReader.Certificate]
  let key: PEMReader.Key

  /// Returns the cluster member names and the hosts that the first certificate in a PEM text is valid for.
  package static func names(in text: String) throws(TLSFailure) -> (members: CertifiedNames, hosts: [String]) {
    let leaf = try PEMReader.certificates(in: text, describedAs: "certificate")[0]
    return (leaf.names, leaf.hosts)
  }

  /// The cluster member names that the leaf certificate is valid for.
  package var names: CertifiedNames { certificates[0].names }
  /// The DNS names and IP addresses that the leaf certificate is valid for.
  package var hosts: [String] { certificates[0].hosts }

  /// The earliest expiry time of any certificate in the chain, in seconds since the Unix epoch.
  package var notAfter: Int { certificates.map(\.notAfter).min() ?? 0 }

  /// Returns the expiry time of the CA in `bundle` that issued this chain, in seconds since the Unix epoch. The other
  /// CAs in the bundle do not count, because a CA rotation leaves the previous CA there.
  ///
  /// If no CA in the bundle issued the chain, returns the latest expiry time in the bundle. Returns nil if
  /// `bundle.certificates` is empty.
  package func notAfter(ofIssuerIn bundle: TLSTrustStore) -> Int? {
    let issuers = certificates.map { certificate in bundle.certificates.filter { $0.hasIssued(certificate) } }
    return (issuers.first { !$0.isEmpty } ?? bundle.certificates).map(\.notAfter).max()
  }

  /// Parses a certificate chain and its private key.
  ///
  /// - Parameters:
  ///   - text: PEM text with the leaf certificate first, followed by any intermediates. The key may be at any position
  ///     in the text.
  ///   - label: a description of the certificate, for error messages.
  /// - Throws: a `TLSFailure` with the cause `localCertificate` if the certificate or the key is missing or malformed,
  ///   or if they do not match.
  package init(pem text: String, describedAs label: String = "client certificate") throws(TLSFailure) {
    certificates = try PEMReader.certificates(in: text, describedAs: label)
    key = try PEMReader.key(in: text, describedAs: label)
    guard certificates[0].matches(key) else {
      throw TLSFailure(.localCertificate, "the \(label) and its key do not match")
    }
  }
}
