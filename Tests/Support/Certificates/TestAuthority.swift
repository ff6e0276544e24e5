import COpenSSL

/// An in-memory certificate authority (CA) for tests.
///
/// Guarded by: immutability after initialization.
package final class TestAuthority: @unchecked Sendable {
  /// An issued certificate with its private key.
  package struct Issued: Sendable {
    /// The certificate, any intermediate CA certificates, and the private key, concatenated in PEM format.
    package let text: String
    /// The certificates without the key, in PEM format, for programs that read the chain and the key from separate
    /// files.
    package let chain: String
    package let key: String
  }

  /// The CA's own certificate in PEM format. Clients add it to their trusted roots.
  package let certificate: String
  /// The CA's own certificate as an OpenSSL `X509`.
  private let x509: OpaquePointer
  private let key: OpaquePointer
  private let issuer: TestAuthority?

  /// - Parameter issuer: the CA that signs this CA's certificate, or nil for a self-signed root.
  package init(_ name: String = "Tests", under issuer: TestAuthority? = nil) {
    self.issuer = issuer
    let key: OpaquePointer = shim_make_key()
    let x509 = Self.make(
      name, key, from: -3600, to: 86_400, isAuthority: true, names: [], by: issuer.map { ($0.x509, $0.key) })
    self.key = key
    self.x509 = x509
    certificate = Self.text { PEM_write_bio_X509($0, x509) }
  }

  deinit {
    X509_free(x509)
    EVP_PKEY_free(key)
  }

  /// Issues a leaf certificate signed by this CA.
  ///
  /// - Parameters:
  ///   - names: subject alternative names, such as `DNS:localhost` and `IP:127.0.0.1`.
  ///   - start: when the certificate becomes valid, in seconds from the current time.
  ///   - end: when the certificate expires, in seconds from the current time.
  ///   - includesIntermediates: whether the chain includes the intermediate CA certificates.
  package func issue(
    _ names: [String] = ["DNS:localhost", "IP:127.0.0.1"], subject: String = "server", from start: Int = -3600,
    to end: Int = 86_400, includesIntermediates: Bool = true
  ) -> Issued {
    let leaf = Self.issue(names, subject: subject, from: start, to: end, by: (x509, key))
    var chain = leaf.chain
    var above: TestAuthority? = includesIntermediates ? self : nil
    while let authority = above, authority.issuer != nil {
      chain += authority.certificate
      above = authority.issuer
    }
    return Issued(text: chain + leaf.key, chain: chain, key: leaf.key)
  }

  /// Issues a self-signed leaf certificate.
  package static func issueSelfSigned(_ names: [String]) -> Issued {
    issue(names, subject: "alone", from: -3600, to: 86_400, by: nil)
  }

  private static func issue(
    _ names: [String], subject: String, from start: Int, to end: Int,
    by issuer: (certificate: OpaquePointer, key: OpaquePointer)?
  ) -> Issued {
    let key: OpaquePointer = shim_make_key()
    let certificate = make(subject, key, from: start, to: end, isAuthority: false, names: names, by: issuer)
    defer {
      X509_free(certificate)
      EVP_PKEY_free(key)
    }
    let chain = text { PEM_write_bio_X509($0, certificate) }
    let keyText = text { PEM_write_bio_PrivateKey($0, key, nil, nil, 0, nil, nil) }
    return Issued(text: chain + keyText, chain: chain, key: keyText)
  }

  private static func make(
    _ name: String, _ key: OpaquePointer, from start: Int, to end: Int, isAuthority: Bool, names: [String],
    by issuer: (certificate: OpaquePointer, key: OpaquePointer)?
  ) -> OpaquePointer {
    let certificate: OpaquePointer = X509_new()
    X509_set_version(certificate, 2)
    ASN1_INTEGER_set(X509_get_serialNumber(certificate), Int.random(in: 1...Int(Int32.max)))
    X509_gmtime_adj(X509_getm_notBefore(certificate), start)
    X509_gmtime_adj(X509_getm_notAfter(certificate), end)
    X509_set_pubkey(certificate, key)
    X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_UTF8, name, -1, -1, 0)
    X509_set_issuer_name(certificate, X509_get_subject_name(issuer?.certificate ?? certificate))
    add(NID_basic_constraints, isAuthority ? "critical,CA:TRUE" : "CA:FALSE", to: certificate)
    if !names.isEmpty { add(NID_subject_alt_name, names.joined(separator: ","), to: certificate) }
    X509_sign(certificate, issuer?.key ?? key, EVP_sha256())
    return certificate
  }

  private static func add(_ kind: Int32, _ value: String, to certificate: OpaquePointer) {
    let field = X509V3_EXT_conf_nid(nil, nil, kind, value)
    precondition(field != nil, "OpenSSL does not understand \(value)")
    X509_add_ext(certificate, field, -1)
    X509_EXTENSION_free(field)
  }

  private static func text(_ write: (OpaquePointer?) -> Int32) -> String {
    let memory = BIO_new(BIO_s_mem())
    defer { BIO_free(memory) }
    precondition(write(memory) == 1, "OpenSSL cannot write a PEM text")
    var count = 0
    let bytes = shim_text_of(memory, &count)
    return String(decoding: UnsafeRawBufferPointer(start: bytes, count: count), as: UTF8.self)
  }
}
