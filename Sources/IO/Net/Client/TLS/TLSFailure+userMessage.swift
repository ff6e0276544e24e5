import TLS

extension TLSFailure {
  /// The certificate that caused the failure, the server's or the client's; nil if the cause is not a certificate.
  var certificate: HTTPClientError.Certificate? {
    if case .certificate = cause { return .server }
    return isLocalCertificateRejected ? .client : nil
  }

  /// The user-facing error message, which follows the host name. Certificate errors use the same wording as in the
  /// libcurl engine.
  var userMessage: String {
    // For a host name mismatch (62, `X509_V_ERR_HOSTNAME_MISMATCH`), `text` already has both the expected and the
    // actual names.
    guard case .certificate(let code) = cause, code != 62 else { return text }
    return TLSCause.certificate(Int(code), or: text)
  }
}
