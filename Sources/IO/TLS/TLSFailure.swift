import COpenSSL

/// Why two sides did not agree on TLS, or why what one of them sent later cannot be read.
package struct TLSFailure: Error, Sendable, Equatable {
  package enum Cause: Sendable, Equatable {
    /// The certificate does not prove who the peer is. The number is OpenSSL's, `X509_V_ERR_…`.
    case certificate(Int32)
    /// What came is no TLS.
    case notTLS
    /// The peer said no: the number is its alert's (RFC 8446, section 6).
    case alert(Int)
    /// A text that was given for a certificate, a key or an authority is none.
    case ownCertificate
    case other
  }

  package let cause: Cause
  /// For people; stands behind the host's name and a colon.
  package let text: String

  package init(_ cause: Cause, _ text: String) { (self.cause, self.text) = (cause, text) }

  /// The peer speaks none of the application protocols that it was offered: an HTTP/2 server, mostly.
  package var isWithoutCommonProtocol: Bool { cause == .alert(120) }

  static let lacksCertificate = TLSFailure(.alert(116), "the peer requires a client certificate, but none was given")

  /// The peer wants another certificate of this side, or one at all. With TLS 1.3 it says so behind the handshake, and
  /// reads nothing of what was sent meanwhile.
  package var refusesOwnCertificate: Bool {
    switch cause {
    case .alert(42...46), .alert(48), .alert(116): true
    default: false
    }
  }

  /// What this thread's OpenSSL said last.
  static func latest(isOpen: Bool) -> TLSFailure {
    let error = ERR_peek_last_error()
    ERR_clear_error()
    return of(error, isOpen: isOpen)
  }

  /// - Parameter error: OpenSSL's number for a library and a reason; 0: none.
  package static func of(_ error: UInt, isOpen: Bool) -> TLSFailure {
    guard error != 0 else { return TLSFailure(.other, "TLS failed for an unknown reason") }
    let (library, reason) = (Int(ERR_GET_LIB(error)), Int(ERR_GET_REASON(error)))
    let words = ERR_reason_error_string(error).map { String(cString: $0) } ?? "error \(reason)"
    guard library == ERR_LIB_SSL else { return TLSFailure(.other, "TLS failed: \(words)") }
    if reason >= Int(SSL_AD_REASON_OFFSET) { return alert(reason - Int(SSL_AD_REASON_OFFSET), words) }
    if !isOpen, Self.signsOfOthers.contains(Int32(reason)) {
      return TLSFailure(.notTLS, "its response is not TLS; this port may serve plain HTTP (http://)")
    }
    switch Int32(reason) {
    case SSL_R_UNSUPPORTED_PROTOCOL, SSL_R_VERSION_TOO_LOW:
      return TLSFailure(.other, "the peer supports only insecure TLS versions (older than 1.2)")
    case SSL_R_UNSAFE_LEGACY_RENEGOTIATION_DISABLED:
      return TLSFailure(.other, "its TLS is too old to be safe: it lacks secure renegotiation (RFC 5746)")
    default: return TLSFailure(.other, "TLS failed: \(words)")
    }
  }

  /// What a peer that speaks something else, or nothing sensible, looks like.
  private static let signsOfOthers: Set<Int32> = [
    SSL_R_WRONG_VERSION_NUMBER, SSL_R_HTTP_REQUEST, SSL_R_HTTPS_PROXY_REQUEST, SSL_R_PACKET_LENGTH_TOO_LONG,
    SSL_R_BAD_RECORD_TYPE, SSL_R_UNEXPECTED_MESSAGE, SSL_R_RECORD_LENGTH_MISMATCH, SSL_R_BAD_PACKET,
    SSL_R_WRONG_SSL_VERSION, SSL_R_ENCRYPTED_LENGTH_TOO_LONG, SSL_R_DATA_LENGTH_TOO_LONG,
  ]

  private static func alert(_ number: Int, _ words: String) -> TLSFailure {
    let text: String =
      switch number {
      case 40: "the peer supports none of the offered TLS parameters (handshake failure)"
      case 42, 43, 44, 45, 46, 48: "the peer does not accept this side's certificate (alert \(number))"
      case 70: "the peer supports neither TLS 1.2 nor 1.3"
      case 112: "the peer does not serve this host name (unrecognized name)"
      case 116: lacksCertificate.text
      case 120: "the peer does not support HTTP/1.1"
      default: "the peer aborted the handshake: \(words)"
      }
    return TLSFailure(.alert(number), text)
  }
}
