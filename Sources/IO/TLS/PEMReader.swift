import COpenSSL

/// Certificates and keys as text (RFC 7468).
enum PEMReader {
  /// Of one text: a list that is longer is no list of people's.
  private static let most = 1000

  /// A certificate. Guarded by: OpenSSL counts its references, and nobody changes it.
  final class Certificate: @unchecked Sendable {
    /// Owned by this object.
    let pointer: OpaquePointer

    init(owning pointer: OpaquePointer) { self.pointer = pointer }

    deinit { X509_free(pointer) }

    var text: String { withPointer { pointer in PEMReader.text { PEM_write_bio_X509($0, pointer) } } }
    var names: CertifiedNames { withPointer { CertifiedNames(of: $0) } }
    var hosts: [String] { withPointer { TLSPeerName.alternativeNames(in: $0).hosts } }

    /// In seconds since 1970.
    var notAfter: Int {
      var (days, seconds): (Int32, Int32) = (0, 0)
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

    /// A copy of `pointer` does not keep a temporary or an array's element alive; this does.
    private func withPointer<Value>(_ body: (OpaquePointer) -> Value) -> Value {
      withExtendedLifetime(self) { body(pointer) }
    }
  }

  /// A private key. Guarded by: OpenSSL counts its references, and nobody changes it.
  final class Key: @unchecked Sendable {
    /// Owned by this object.
    let pointer: OpaquePointer

    init(owning pointer: OpaquePointer) { self.pointer = pointer }

    deinit { EVP_PKEY_free(pointer) }

    var text: String { PEMReader.text { PEM_write_bio_PrivateKey($0, pointer, nil, nil, 0, nil, nil) } }
  }

  /// One at least. - Parameter what: what they are for, in messages.
  static func certificates(in text: String, called what: String) throws(TLSFailure) -> [Certificate] {
    var found: [Certificate] = []
    let isRead = read(text) { source in
      while found.count < most, let certificate = shim_read_certificate(source) {
        found.append(Certificate(owning: certificate))
      }
      // Behind the last one, there is no further beginning.
      return ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE || found.count == most
    }
    guard isRead, !found.isEmpty else {
      throw TLSFailure(
        .ownCertificate,
        found.isEmpty && isRead
          ? "no certificate found in the \(what): PEM text starts with -----BEGIN CERTIFICATE-----"
          : "certificate \(found.count + 1) of the \(what) cannot be read")
    }
    return found
  }

  static func key(in text: String, called what: String) throws(TLSFailure) -> Key {
    var key: Key?
    _ = read(text) { source in
      key = shim_read_key(source).map(Key.init(owning:))
      return true
    }
    guard let key else {
      throw TLSFailure(
        .ownCertificate,
        text.contains("ENCRYPTED")
          ? "the key of the \(what) is encrypted; remove its passphrase (openssl pkey -in KEY)"
          : "the \(what) has no readable private key; expected PEM text with -----BEGIN PRIVATE KEY-----")
    }
    return key
  }

  private static func text(_ write: (OpaquePointer?) -> Int32) -> String {
    let memory = BIO_new(BIO_s_mem())
    defer { BIO_free(memory) }
    precondition(write(memory) == 1, "OpenSSL cannot write a PEM text")
    var count = 0
    let bytes = shim_text_of(memory, &count)
    // Guarded by: copied before the memory is freed.
    return String(decoding: UnsafeRawBufferPointer(start: bytes, count: count), as: UTF8.self)
  }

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
