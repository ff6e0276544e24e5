import CCurl
import TLS

/// Translates libcurl's TLS errors into the messages of the client's other HTTP implementation, the built-in
/// `HTTP1Engine`, so that an error reads the same whichever of the two sent the request. `EasyHandle` wraps the libcurl
/// easy handle (`easy`) that ran the request.
extension EasyHandle {
  /// Returns the error message for a failed TLS handshake. `text` is libcurl's own message.
  func tlsErrorMessage(_ result: CURLcode, _ text: String) -> String {
    // `verifyResult` is an OpenSSL `X509_V_ERR_*` code. 0 means no verification error, and 1 means that there was no
    // certificate to verify.
    let verifyResult = shim_get_long(easy, CURLINFO_SSL_VERIFYRESULT)
    if verifyResult > 1 { return CertificateErrorMessage.text(verifyResult, or: text) }
    // A host name mismatch does not show in `verifyResult`, because libcurl checks the name itself after OpenSSL has
    // accepted the chain. The mismatch is therefore recognized by libcurl's message, and reported as
    // `X509_V_ERR_HOSTNAME_MISMATCH` (62).
    if result == CURLE_PEER_FAILED_VERIFICATION, text.contains(" match") {
      return CertificateErrorMessage.text(62, names: certificateNames, or: text)
    }
    return Self.failure(in: text)?.text ?? text
  }

  /// Returns whether the server's certificate failed verification.
  func isCertificateRejected(_ result: CURLcode) -> Bool {
    result == CURLE_PEER_FAILED_VERIFICATION || shim_get_long(easy, CURLINFO_SSL_VERIFYRESULT) > 1
  }

  /// Returns whether the server closed or reset the connection during the TLS handshake. libcurl has no dedicated error
  /// code for that.
  func wasClosedDuringHandshake(_ result: CURLcode) -> Bool {
    let markers = ["SSL_ERROR_SYSCALL", "Connection reset", "Broken pipe", "unexpected eof"]
    return result == CURLE_SSL_CONNECT_ERROR && markers.contains { errorMessage.contains($0) }
  }

  /// Parses the request's CA bundle and client certificate as PEM. Returns the message of the first error, or nil if
  /// there is none.
  static func pemError(checking request: HTTPClientRequest) -> String? {
    do throws(TLSFailure) {
      if let text = request.caBundle { _ = try TLSTrustStore(pem: text) }
      if let text = request.clientCertificate { _ = try TLSIdentity(pem: text) }
      return nil
    } catch { return error.text }
  }

  /// Returns the message to report if the server rejected the client certificate, or nil for any other error. `text` is
  /// libcurl's own message.
  func clientCertificateErrorMessage(_ text: String) -> String? {
    guard let failure = Self.failure(in: text), failure.isLocalCertificateRejected else { return nil }
    return failure.text
  }

  /// Whether the server rejected every protocol that was offered by ALPN.
  var lacksCommonProtocol: Bool { Self.failure(in: errorMessage)?.isALPNMismatch == true }

  /// Returns the failure for the OpenSSL error code in `text`, such as the 0A00010B in `… error:0A00010B:SSL
  /// routines::…`. Returns nil if `text` has no such code.
  private static func failure(in text: String) -> TLSFailure? {
    let parts = text.split(separator: ":")
    guard let errorIndex = parts.firstIndex(where: { $0.hasSuffix("error") }), errorIndex + 1 < parts.count else {
      return nil
    }
    return UInt(parts[errorIndex + 1], radix: 16).map { TLSFailure.of($0, isHandshakeComplete: false) }
  }

  /// The subject alternative names of the server's certificate, parsed from a list such as `DNS:a.example, IP
  /// Address:192.0.2.1`.
  private var certificateNames: [String] {
    var names: [String] = []
    for line in certificateLines where line.hasPrefix("X509v3 Subject Alternative Name:") {
      for name in line.split(separator: ":", maxSplits: 1)[1].split(separator: ",") {
        names += name.split(separator: ":", maxSplits: 1).dropFirst().map(String.init)
      }
    }
    return names
  }

  /// The `CURLINFO_CERTINFO` lines of the leaf certificate.
  private var certificateLines: [String] {
    var lines: [String] = []
    // libcurl owns `chain` and its lists of lines. They stay valid until this handle's next transfer.
    let chain = shim_get_certificates(easy)
    guard let chain, chain.pointee.num_of_certs > 0 else { return lines }
    var line = chain.pointee.certinfo[0]
    while let node = line {
      lines.append(String(cString: node.pointee.data))
      line = node.pointee.next
    }
    return lines
  }
}
