import COpenSSL

/// A cluster's private CA. It issues the members' certificates, and cross-signs its successor during a CA rotation.
package struct CertificateAuthority: Sendable {
  /// The validity of a CA certificate, in days.
  private static let validityDays = 3650
  /// The validity of a cluster member's certificate, in days. Some TLS clients reject a server certificate that is
  /// valid for longer.
  private static let memberValidityDays = 825

  /// A certificate and its private key, in PEM format.
  package struct Issued: Sendable {
    package let certificate: String
    package let key: String
  }

  private let caCertificate: PEMReader.Certificate
  private let caKey: PEMReader.Key
  /// The CA certificate that members trust, in PEM format.
  package let certificate: String
  /// The CA's private key, in PEM format.
  package let key: String

  /// Generates a new self-signed CA.
  package init(named name: String) throws(TLSFailure) {
    let key = PEMReader.Key(owning: shim_make_key())
    let builder = CertificateBuilder(name, validityDays: Self.validityDays, key)
    builder.add(NID_basic_constraints, "critical,CA:TRUE,pathlen:1")
    builder.add(NID_key_usage, "critical,keyCertSign,cRLSign")
    builder.add(NID_subject_key_identifier, "hash")
    caCertificate = try builder.signed(by: nil)
    caKey = key
    certificate = caCertificate.text
    self.key = key.text
  }

  /// Loads an existing CA from its PEM certificate and private key.
  package init(certificate: String, key: String) throws(TLSFailure) {
    // `certificate` may be a bundle of several CAs, so select the one that matches the key. The others are earlier CAs,
    // or the next CA if a rotation was interrupted.
    let all = try PEMReader.certificates(in: certificate, describedAs: "CA certificates")
    let privateKey = try PEMReader.key(in: key, describedAs: "CA")
    guard let matching = all.first(where: { $0.matches(privateKey) }) else {
      throw TLSFailure(.localCertificate, "the CA certificate and key do not match")
    }
    caCertificate = matching
    caKey = privateKey
    self.certificate = caCertificate.text
    self.key = caKey.text
  }

  /// Issues a member certificate with a new key, for both server and client authentication.
  ///
  /// - Parameters:
  ///   - member: the member's name in the cluster, or a pattern such as `node-*`.
  ///   - hosts: the member's host names and IP addresses. Each becomes a subject alternative name (SAN).
  package func issue(to member: String, hosts: [String]) throws(TLSFailure) -> Issued {
    let key = PEMReader.Key(owning: shim_make_key())
    let builder = CertificateBuilder(member, validityDays: Self.memberValidityDays, key)
    builder.add(NID_basic_constraints, "critical,CA:FALSE")
    builder.add(NID_key_usage, "critical,digitalSignature")
    builder.add(NID_ext_key_usage, "serverAuth,clientAuth")
    let names = hosts.map { (TLSPeerName.isIPAddress($0) ? "IP:" : "DNS:") + $0 }
    builder.add(NID_subject_alt_name, (["URI:" + CertifiedNames.uri(of: member)] + names).joined(separator: ","))
    return Issued(certificate: try builder.signed(by: (caCertificate, caKey)).text, key: key.text)
  }

  /// Cross-signs the next CA, and returns the cross-signed certificate as PEM. A member whose own certificate comes
  /// from the next CA adds the cross-signed one to its chain. Peers that still trust only this CA then accept that
  /// member.
  package func crossSign(for next: CertificateAuthority) throws(TLSFailure) -> String {
    let builder = CertificateBuilder(copying: next.caCertificate, validityDays: Self.validityDays, next.caKey)
    builder.add(NID_basic_constraints, "critical,CA:TRUE,pathlen:0")
    builder.add(NID_key_usage, "critical,keyCertSign,cRLSign")
    builder.add(NID_subject_key_identifier, "hash")
    return try builder.signed(by: (caCertificate, caKey)).text
  }
}

/// Builds and signs one X.509 certificate. Guarded by: its creator, which does not share it.
private struct CertificateBuilder {
  /// The offset of `notBefore` from the current time, in seconds. Certificates are backdated by a day to tolerate clock
  /// skew.
  private static let notBeforeOffset = -86_400

  private let certificate: PEMReader.Certificate
  /// The subject's key pair.
  private let key: PEMReader.Key

  init(_ name: String, validityDays: Int, _ key: PEMReader.Key) {
    self.init(validityDays: validityDays, key)
    let subject = X509_get_subject_name(certificate.pointer)
    // The common name is limited to 64 characters (RFC 5280). A member's full name is in the SAN extension.
    X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, String(name.prefix(64)), -1, -1, 0)
  }

  /// Starts a certificate with the same subject name as `other`. No other field is copied.
  init(copying other: PEMReader.Certificate, validityDays: Int, _ key: PEMReader.Key) {
    self.init(validityDays: validityDays, key)
    X509_set_subject_name(certificate.pointer, X509_get_subject_name(other.pointer))
  }

  private init(validityDays: Int, _ key: PEMReader.Key) {
    // `signed(by:)` fails if this thread's OpenSSL error queue contains any error, so clear stale errors first.
    ERR_clear_error()
    certificate = PEMReader.Certificate(owning: X509_new())
    self.key = key
    let pointer = certificate.pointer
    // The version field is zero-based, so 2 means X.509 v3.
    X509_set_version(pointer, 2)
    var serial = [UInt8](repeating: 0, count: 16)
    precondition(RAND_bytes(&serial, 16) == 1, "the system gives no randomness")
    // Clearing the top bit keeps the serial number positive in DER without a padding byte.
    serial[0] &= 0x7f
    let number = BN_bin2bn(serial, 16, nil)
    BN_to_ASN1_INTEGER(number, X509_get_serialNumber(pointer))
    BN_free(number)
    X509_gmtime_adj(X509_getm_notBefore(pointer), Self.notBeforeOffset)
    X509_gmtime_adj(X509_getm_notAfter(pointer), validityDays * 86_400)
    X509_set_pubkey(pointer, key.pointer)
  }

  /// Adds an X.509 extension, given its OpenSSL numeric identifier and its value in OpenSSL's configuration syntax.
  func add(_ nid: Int32, _ value: String) { add(nid, value, issuer: nil) }

  private func add(_ nid: Int32, _ value: String, issuer: OpaquePointer?) {
    var context = X509V3_CTX()
    X509V3_set_ctx(&context, issuer ?? certificate.pointer, certificate.pointer, nil, nil, 0)
    guard let field = X509V3_EXT_conf_nid(nil, &context, nid, value) else { return }
    X509_add_ext(certificate.pointer, field, -1)
    X509_EXTENSION_free(field)
  }

  /// Signs the certificate. Also throws if setting one of its fields failed earlier.
  ///
  /// - Parameter issuer: the issuing CA's certificate and key; nil for a self-signed certificate.
  func signed(by issuer: (PEMReader.Certificate, PEMReader.Key)?) throws(TLSFailure) -> PEMReader.Certificate {
    let issuerCertificate = issuer?.0.pointer ?? certificate.pointer
    X509_set_issuer_name(certificate.pointer, X509_get_subject_name(issuerCertificate))
    if issuer != nil { add(NID_authority_key_identifier, "keyid:always", issuer: issuerCertificate) }
    let isSigned = X509_sign(certificate.pointer, (issuer?.1 ?? key).pointer, EVP_sha256()) > 0
    guard isSigned, ERR_peek_error() == 0 else { throw TLSFailure.latest(isHandshakeComplete: false) }
    return certificate
  }
}
