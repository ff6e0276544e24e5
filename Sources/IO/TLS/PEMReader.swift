import COpenSSL

/// Parses and serializes PEM certificates and private keys (RFC 7468).
enum PEMReader {
  /// The maximum number of certificates read from one PEM text. Further ones are ignored; no realistic bundle has that
  /// many.
  private static let maxCertificates = 1000

  /// An X.509 certificate. Guarded by: OpenSSL's reference counting; the certificate is not modified once it is shared.
  final class Certificate: @unchecked Sendable {
    /// The `X509`, owned by this object.
    let pointer: OpaquePointer

    init(owning pointer: OpaquePointer) { self.pointer = pointer }

    deinit { X509_free(pointer) }

    var text: String { withPointer { pointer in PEMReader.text { PEM_write_bio_X509($0, pointer) } } }
    // The cluster member names that the certificate is valid for.
    var names: CertifiedNames { withPointer { CertifiedNames(of: $0) } }
    // The DNS names and IP addresses among the certificate's subject alternative names.
    var hosts: [String] { withPointer { TLSPeerName.alternativeNames(in: $0).hosts } }

    /// The expiry time, in seconds since the Unix epoch.
    var notAfter: Int {
      var days: Int32 = 0
      var seconds: Int32 = 0
      let epoch = ASN1_TIME_set(nil, 0)
      defer { ASN1_TIME_free(epoch) }
      _ = withPointer { ASN1_TIME_diff(&days, &seconds, epoch, X509_get0_notAfter($0)) }
      return Int(days) * 86_400 + Int(seconds)
    }

    func hasIssued(_ other: Certificate) -> Bool {
      defer { ERR_clear_error() }
      return withPointer { issuer in other.withPointer { X509_check_issued(issuer, $0) == X509_V_OK } }
    }

    func matches(_ key: Key) -> Bool {
      defer { ERR_clear_error() }
      return withExtendedLifetime(key) { withPointer { X509_check_private_key($0, key.pointer) == 1 } }
    }

    /// Calls `body` with `pointer` while keeping `self` alive. If `self` is a temporary or an array element, Swift
    /// could otherwise release it, and so free the certificate, while the pointer is still in use.
    private func withPointer<Value>(_ body: (OpaquePointer) -> Value) -> Value {
      withExtendedLifetime(self) { body(pointer) }
    }
  }

  /// A private key. Guarded by: OpenSSL's reference counting; the key is never modified.
  final class Key: @unchecked Sendable {
    /// The `EVP_PKEY`, owned by this object.
    let pointer: OpaquePointer

    init(owning pointer: OpaquePointer) { self.pointer = pointer }

    deinit { EVP_PKEY_free(pointer) }

    var text: String { PEMReader.text { PEM_write_bio_PrivateKey($0, pointer, nil, nil, 0, nil, nil) } }
  }

  /// Returns the certificates in `text`. Throws if there are none, or if one is malformed.
  ///
  /// - Parameter label: a description of the certificates, for error messages.
  static func certificates(in text: String, describedAs label: String) throws(TLSFailure) -> [Certificate] {
    var found: [Certificate] = []
    let reachedEnd = read(text) { source in
      while found.count < maxCertificates, let certificate = shim_read_certificate(source) {
        found.append(Certificate(owning: certificate))
      }
      // OpenSSL reports the normal end of the input as `PEM_R_NO_START_LINE`.
      return ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE || found.count == maxCertificates
    }
    guard reachedEnd, !found.isEmpty else {
      throw TLSFailure(
        .localCertificate,
        found.isEmpty && reachedEnd
          ? "no certificate found in the \(label): PEM text starts with -----BEGIN CERTIFICATE-----"
          : "certificate \(found.count + 1) of the \(label) cannot be read")
    }
    return found
  }

  static func key(in text: String, describedAs label: String) throws(TLSFailure) -> Key {
    var key: Key?
    _ = read(text) { source in
      key = shim_read_key(source).map(Key.init(owning:))
      return true
    }
    guard let key else {
      throw TLSFailure(
        .localCertificate,
        text.contains("ENCRYPTED")
          ? "the key of the \(label) is encrypted; remove its passphrase (openssl pkey -in KEY)"
          : "the \(label) has no readable private key; expected PEM text with -----BEGIN PRIVATE KEY-----")
    }
    return key
  }

  /// Returns the text that `write` writes to an in-memory BIO.
  private static func text(_ write: (OpaquePointer?) -> Int32) -> String {
    let memory = BIO_new(BIO_s_mem())
    defer { BIO_free(memory) }
    precondition(write(memory) == 1, "OpenSSL cannot write a PEM text")
    var count = 0
    let bytes = shim_text_of(memory, &count)
    // The bytes are copied before the BIO is freed.
    return String(decoding: UnsafeRawBufferPointer(start: bytes, count: count), as: UTF8.self)
  }

  /// Calls `body` with a BIO that reads from `text`, and returns the result of `body`.
  private static func read(_ text: String, _ body: (OpaquePointer?) -> Bool) -> Bool {
    var text = text
    ERR_clear_error()
    defer { ERR_clear_error() }
    return text.withUTF8 { bytes in
      let source = BIO_new_mem_buf(bytes.baseAddress, Int32(clamping: bytes.count))
      defer { BIO_free(source) }
      return body(source)
    }
  }
}
