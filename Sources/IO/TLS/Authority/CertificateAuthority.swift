import COpenSSL

/// A cluster's own authority: vouches for the members' certificates, and for the authority that follows it.
package struct CertificateAuthority: Sendable {
  /// An authority outlives its members' certificates by far, whose days are what clients accept of any.
  private static let days = 3650
  private static let memberDays = 825

  /// A certificate and its key, in PEM form.
  package struct Issued: Sendable {
    package let certificate: String
    package let key: String
  }

  private let own: PEMReader.Certificate
  private let ownKey: PEMReader.Key
  /// What members believe, in PEM form.
  package let certificate: String
  package let key: String

  /// A new one.
  package init(named name: String) throws(TLSFailure) {
    let key = PEMReader.Key(owning: shim_make_key())
    let made = CertificateMaker(name, days: Self.days, key)
    made.add(NID_basic_constraints, "critical,CA:TRUE,pathlen:1")
    made.add(NID_key_usage, "critical,keyCertSign,cRLSign")
    made.add(NID_subject_key_identifier, "hash")
    own = try made.signed(by: nil)
    ownKey = key
    (certificate, self.key) = (own.text, key.text)
  }

  /// One that was made before.
  package init(certificate: String, key: String) throws(TLSFailure) {
    // Others that are believed stand beside it: those before it, or the next one where a change was broken off.
    let all = try PEMReader.certificates(in: certificate, called: "CA certificates")
    let found = try PEMReader.key(in: key, called: "CA")
    guard let fitting = all.first(where: { $0.matches(found) }) else {
      throw TLSFailure(.ownCertificate, "the CA certificate and key do not match")
    }
    (own, ownKey) = (fitting, found)
    (self.certificate, self.key) = (own.text, ownKey.text)
  }

  /// - Parameters:
  ///   - member: its name in the cluster, or a pattern such as `node-*`.
  ///   - hosts: names and addresses that clients dial.
  package func issue(to member: String, hosts: [String]) throws(TLSFailure) -> Issued {
    let key = PEMReader.Key(owning: shim_make_key())
    let made = CertificateMaker(member, days: Self.memberDays, key)
    made.add(NID_basic_constraints, "critical,CA:FALSE")
    made.add(NID_key_usage, "critical,digitalSignature")
    made.add(NID_ext_key_usage, "serverAuth,clientAuth")
    let names = hosts.map { (TLSPeerName.isAddress($0) ? "IP:" : "DNS:") + $0 }
    made.add(NID_subject_alt_name, (["URI:" + CertifiedNames.uri(of: member)] + names).joined(separator: ","))
    return Issued(certificate: try made.signed(by: (own, ownKey)).text, key: key.text)
  }

  /// Says of the next authority that whoever believes this one may believe it: its members show that beside their own
  /// certificates, to those who know only this one.
  package func vouch(for next: CertificateAuthority) throws(TLSFailure) -> String {
    let made = CertificateMaker(copying: next.own, days: Self.days, next.ownKey)
    made.add(NID_basic_constraints, "critical,CA:TRUE,pathlen:0")
    made.add(NID_key_usage, "critical,keyCertSign,cRLSign")
    made.add(NID_subject_key_identifier, "hash")
    return try made.signed(by: (own, ownKey)).text
  }
}

/// A certificate in the making. Guarded by: whoever makes it.
private struct CertificateMaker {
  /// Clocks differ: valid since yesterday, it holds where it is early still.
  private static let early = -86_400

  private let certificate: PEMReader.Certificate
  /// What is wrong with one of its fields is told when it is signed.
  private let key: PEMReader.Key

  init(_ name: String, days: Int, _ key: PEMReader.Key) {
    self.init(days: days, key)
    let subject = X509_get_subject_name(certificate.pointer)
    // The field holds 64 letters; who is meant is said in full among the names.
    X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, String(name.prefix(64)), -1, -1, 0)
  }

  init(copying other: PEMReader.Certificate, days: Int, _ key: PEMReader.Key) {
    self.init(days: days, key)
    X509_set_subject_name(certificate.pointer, X509_get_subject_name(other.pointer))
  }

  private init(days: Int, _ key: PEMReader.Key) {
    // What others have left there would be taken for this one's.
    ERR_clear_error()
    certificate = PEMReader.Certificate(owning: X509_new())
    self.key = key
    let pointer = certificate.pointer
    X509_set_version(pointer, 2)
    var serial = [UInt8](repeating: 0, count: 16)
    precondition(RAND_bytes(&serial, 16) == 1, "the system gives no randomness")
    serial[0] &= 0x7f
    let number = BN_bin2bn(serial, 16, nil)
    BN_to_ASN1_INTEGER(number, X509_get_serialNumber(pointer))
    BN_free(number)
    X509_gmtime_adj(X509_getm_notBefore(pointer), Self.early)
    X509_gmtime_adj(X509_getm_notAfter(pointer), days * 86_400)
    X509_set_pubkey(pointer, key.pointer)
  }

  func add(_ kind: Int32, _ value: String) { add(kind, value, issuer: nil) }

  private func add(_ kind: Int32, _ value: String, issuer: OpaquePointer?) {
    var context = X509V3_CTX()
    X509V3_set_ctx(&context, issuer ?? certificate.pointer, certificate.pointer, nil, nil, 0)
    guard let field = X509V3_EXT_conf_nid(nil, &context, kind, value) else { return }
    X509_add_ext(certificate.pointer, field, -1)
    X509_EXTENSION_free(field)
  }

  /// - Parameter issuer: nil: it stands for itself.
  func signed(by issuer: (PEMReader.Certificate, PEMReader.Key)?) throws(TLSFailure) -> PEMReader.Certificate {
    let above = issuer?.0.pointer ?? certificate.pointer
    X509_set_issuer_name(certificate.pointer, X509_get_subject_name(above))
    if issuer != nil { add(NID_authority_key_identifier, "keyid:always", issuer: above) }
    let isSigned = X509_sign(certificate.pointer, (issuer?.1 ?? key).pointer, EVP_sha256()) > 0
    guard isSigned, ERR_peek_error() == 0 else { throw TLSFailure.latest(isOpen: false) }
    return certificate
  }
}
