import COpenSSL
import Glibc

/// The certificate authorities that are believed. Reading the system's takes 30 to 60 ms, so that it is done once for
/// all connections, and never on a loop.
///
/// Guarded by: OpenSSL's own lock; nothing is added once it is made.
package final class TLSAuthorities: @unchecked Sendable {
  /// Owned by this object; each context that believes them holds a reference of its own.
  let store: OpaquePointer
  /// Those that were given as text: a server names them to its clients, who then know what to show.
  let certificates: [PEMReader.Certificate]

  /// - Throws: `other` for a file that cannot be read or that holds no certificate.
  package init(file: String) throws(TLSFailure) {
    (store, certificates) = (Self.makeStore(), [])
    ERR_clear_error()
    guard X509_STORE_load_file(store, file) == 1 else {
      // The object is fully initialized, so `deinit` frees the store.
      let cause = ERR_peek_error()
      ERR_clear_error()
      let reason =
        ERR_GET_LIB(cause) == ERR_LIB_SYS
        ? String(cString: strerror(ERR_GET_REASON(cause)))
        : "it is not a valid PEM bundle; convert a DER file with `openssl x509 -inform der -in FILE`"
      throw TLSFailure(.other, "the CA certificates in \(file) cannot be used: \(reason)")
    }
  }

  /// - Parameter text: certificates in PEM form, with anything between them.
  /// - Throws: `ownCertificate` for a text that holds none, or one that cannot be read.
  package init(pem text: String) throws(TLSFailure) {
    certificates = try PEMReader.certificates(in: text, called: "CA certificates")
    store = Self.makeStore()
    for certificate in certificates { X509_STORE_add_cert(store, certificate.pointer) }
    ERR_clear_error()
  }

  deinit { X509_STORE_free(store) }

  private static func makeStore() -> OpaquePointer {
    guard let store = X509_STORE_new() else { fatalError("OpenSSL has no memory") }
    // Who is named here is believed, whoever vouches for it: an authority below another, or a server's own certificate.
    X509_STORE_set_flags(store, UInt(X509_V_FLAG_PARTIAL_CHAIN))
    return store
  }
}
