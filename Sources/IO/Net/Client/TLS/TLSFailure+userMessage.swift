import TLS

extension TLSFailure {
  /// Which side's certificate caused the failure; nil if the cause is not a certificate.
  var certificate: HTTPClientError.Certificate? {
    if case .certificate = cause { return .server }
    return isLocalCertificateRejected ? .client : nil
  }

  /// The user-facing error message, worded to be printed after the host name. The HTTP client uses it when its built-in
  /// HTTP/1.1 implementation runs a request. Certificate errors get the same wording as when libcurl runs the request.
  var userMessage: String {
    // Code 62 is `X509_V_ERR_HOSTNAME_MISMATCH`. For that error, this failure's own `text` is the better message,
    // because it has both the expected host name and the names in the certificate.
    guard case .certificate(let code) = cause, code != 62 else { return text }
    return CertificateErrorMessage.text(Int(code), or: text)
  }
}
