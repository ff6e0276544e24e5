import TLS

extension TLSFailure {
  /// Whose certificate is at fault, where one is.
  var certificate: HTTPClientError.Certificate? {
    if case .certificate = cause { return .servers }
    return refusesOwnCertificate ? .own : nil
  }

  /// What to tell people, behind the host's name: of certificates, the same words as the other engine's.
  var sentence: String {
    // Another name (`X509_V_ERR_HOSTNAME_MISMATCH`) is told with both.
    guard case .certificate(let code) = cause, code != 62 else { return text }
    return TLSCause.certificate(Int(code), or: text)
  }
}
