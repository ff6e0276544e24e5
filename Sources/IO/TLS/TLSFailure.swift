import COpenSSL

/// A TLS error: a failed handshake, an invalid record, or an unusable certificate or key.
package struct TLSFailure: Error, Sendable, Equatable {
  package enum Cause: Sendable, Equatable {
    /// The peer's certificate failed verification. The value is OpenSSL's `X509_V_ERR_…` code.
    case certificate(Int32)
    /// The peer sent data that is not TLS.
    case notTLS
    /// The peer sent a fatal alert. The value is the alert number (RFC 8446, section 6).
    case alert(Int)
    /// A locally configured certificate, private key or CA bundle is invalid.
    case localCertificate
    case other
  }

  package let cause: Cause
  /// The human-readable message. Callers put the peer's host name in front, as in "example.com: its response is not
  /// TLS".
  package let text: String

  package init(_ cause: Cause, _ text: String) {
    self.cause = cause
    self.text = text
  }

  /// Whether the peer supports none of the offered ALPN protocols (alert 120, `no_application_protocol`). This is
  /// usually a server that speaks only HTTP/2.
  package var isALPNMismatch: Bool { cause == .alert(120) }

  /// The failure for alert 116, `certificate_required`.
  static let clientCertificateRequired = TLSFailure(
    .alert(116), "the peer requires a client certificate, but none was given")

  /// Whether the peer rejected the local certificate, or required one and got none. In TLS 1.3, a client receives such
  /// an alert only after its handshake has completed, so it may already have sent data. The server has processed none
  /// of that data.
  package var isLocalCertificateRejected: Bool {
    switch cause {
    // Alerts 42 to 46 report a bad, unsupported, revoked, expired or otherwise unacceptable certificate. Alert 48 is
    // `unknown_ca`, and 116 is `certificate_required`.
    case .alert(42...46), .alert(48), .alert(116): true
    default: false
    }
  }

  /// Returns the most recent error in this thread's OpenSSL error queue, and clears the queue.
  static func latest(isHandshakeComplete: Bool) -> TLSFailure {
    let error = ERR_peek_last_error()
    ERR_clear_error()
    return of(error, isHandshakeComplete: isHandshakeComplete)
  }

  /// Returns the failure that corresponds to an OpenSSL error code.
  ///
  /// - Parameters:
  ///   - error: a code from OpenSSL's error queue, or 0 if the queue was empty.
  ///   - isHandshakeComplete: whether the handshake had completed when the error occurred. If so, the cause is never
  ///     `notTLS`.
  package static func of(_ error: UInt, isHandshakeComplete: Bool) -> TLSFailure {
    guard error != 0 else { return TLSFailure(.other, "TLS failed for an unknown reason") }
    let library = Int(ERR_GET_LIB(error))
    let reason = Int(ERR_GET_REASON(error))
    let reasonText = ERR_reason_error_string(error).map { String(cString: $0) } ?? "error \(reason)"
    guard library == ERR_LIB_SSL else { return TLSFailure(.other, "TLS failed: \(reasonText)") }
    // OpenSSL reports an alert from the peer as the alert number plus `SSL_AD_REASON_OFFSET`.
    if reason >= Int(SSL_AD_REASON_OFFSET) { return alert(reason - Int(SSL_AD_REASON_OFFSET), reasonText) }
    if !isHandshakeComplete, Self.notTLSReasons.contains(Int32(reason)) {
      return TLSFailure(.notTLS, "its response is not TLS; this port may serve plain HTTP (http://)")
    }
    switch Int32(reason) {
    case SSL_R_UNSUPPORTED_PROTOCOL, SSL_R_VERSION_TOO_LOW:
      return TLSFailure(.other, "the peer supports only insecure TLS versions (older than 1.2)")
    case SSL_R_UNSAFE_LEGACY_RENEGOTIATION_DISABLED:
      return TLSFailure(.other, "its TLS is too old to be safe: it lacks secure renegotiation (RFC 5746)")
    default: return TLSFailure(.other, "TLS failed: \(reasonText)")
    }
  }

  /// The OpenSSL reason codes which, during the handshake, indicate that the peer speaks another protocol or sent
  /// garbage.
  private static let notTLSReasons: Set<Int32> = [
    SSL_R_WRONG_VERSION_NUMBER, SSL_R_HTTP_REQUEST, SSL_R_HTTPS_PROXY_REQUEST, SSL_R_PACKET_LENGTH_TOO_LONG,
    SSL_R_BAD_RECORD_TYPE, SSL_R_UNEXPECTED_MESSAGE, SSL_R_RECORD_LENGTH_MISMATCH, SSL_R_BAD_PACKET,
    SSL_R_WRONG_SSL_VERSION, SSL_R_ENCRYPTED_LENGTH_TOO_LONG, SSL_R_DATA_LENGTH_TOO_LONG,
  ]

  private static func alert(_ number: Int, _ reasonText: String) -> TLSFailure {
    let text: String =
      switch number {
      case 40: "the peer supports none of the offered TLS parameters (handshake failure)"
      case 42, 43, 44, 45, 46, 48: "the peer does not accept this side's certificate (alert \(number))"
      case 70: "the peer supports neither TLS 1.2 nor 1.3"
      case 112: "the peer does not serve this host name (unrecognized name)"
      case 116: clientCertificateRequired.text
      case 120: "the peer does not support HTTP/1.1"
      default: "the peer aborted the handshake: \(reasonText)"
      }
    return TLSFailure(.alert(number), text)
  }
}
