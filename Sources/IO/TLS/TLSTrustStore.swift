import COpenSSL
import Glibc

/// A trust store: the CA certificates used to verify peers. Loading the system's CA bundle takes 30 to 60 ms, so
/// callers should share one store among all connections, and must not load it on an event loop.
///
/// Guarded by: OpenSSL's own lock; no certificates are added after initialization.
package final class TLSTrustStore: @unchecked Sendable {
  /// The `X509_STORE`, owned by this object. Each `TLSContext` that uses the store holds its own reference.
  let store: OpaquePointer
  /// The CA certificates if they were given as PEM text; empty if they were loaded from a file. A server sends their
  /// subject names in its certificate request, so that clients can select a matching certificate.
  let certificates: [PEMReader.Certificate]

  /// Loads a PEM CA bundle from a file.
  ///
  /// - Parameter revocationFile: certificate revocation lists (CRLs) in PEM format. With them, a chain must lead to a
  ///   root CA, and each CA in it needs a current list.
  /// - Throws: a `TLSFailure` with the cause `other` if a file cannot be read or is not a valid PEM bundle.
  package init(file: String, revocationFile: String? = nil) throws(TLSFailure) {
    store = Self.makeStore(checksRevocation: revocationFile != nil)
    certificates = []
    // Throwing does not leak the store: all properties are initialized, so `deinit` runs.
    try load(file, describedAs: "CA certificates", converter: "x509")
    if let revocationFile { try load(revocationFile, describedAs: "revocation lists", converter: "crl") }
  }

  /// - Parameter converter: the `openssl` command for this kind of file.
  private func load(_ file: String, describedAs contents: String, converter: String) throws(TLSFailure) {
    ERR_clear_error()
    guard X509_STORE_load_file(store, file) != 1 else { return }
    let errorCode = ERR_peek_error()
    ERR_clear_error()
    let reason =
      ERR_GET_LIB(errorCode) == ERR_LIB_SYS
      ? String(cString: strerror(ERR_GET_REASON(errorCode)))
      : "it is not a valid PEM bundle; convert a DER file with `openssl \(converter) -inform der -in FILE`"
    throw TLSFailure(.other, "the \(contents) in \(file) cannot be used: \(reason)")
  }

  /// Parses a CA bundle.
  ///
  /// - Parameter text: PEM certificates. Any text between them is ignored.
  /// - Throws: a `TLSFailure` with the cause `localCertificate` if the text contains no certificate, or a malformed
  ///   one.
  package init(pem text: String) throws(TLSFailure) {
    certificates = try PEMReader.certificates(in: text, describedAs: "CA certificates")
    store = Self.makeStore()
    for certificate in certificates { X509_STORE_add_cert(store, certificate.pointer) }
    ERR_clear_error()
  }

  deinit { X509_STORE_free(store) }

  private static func makeStore(checksRevocation: Bool = false) -> OpaquePointer {
    guard let store = X509_STORE_new() else { fatalError("OpenSSL has no memory") }
    // Treat every certificate in the store as a trust anchor, even an intermediate CA or a server's leaf certificate.
    // Revocation needs the whole chain instead, because a certificate's issuer signs the list that revokes it.
    let flags = checksRevocation ? X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL : X509_V_FLAG_PARTIAL_CHAIN
    X509_STORE_set_flags(store, UInt(flags))
    return store
  }
}
