import CCurl
import TLS

/// What libcurl says of TLS that failed, in the words of the loop's own engine.
extension EasyHandle {
  func tlsFailure(_ result: CURLcode, _ text: String) -> String {
    // 0 is none, and 1 that there was no certificate to judge.
    let verdict = shim_get_long(easy, CURLINFO_SSL_VERIFYRESULT)
    if verdict > 1 { return TLSCause.certificate(verdict, or: text) }
    // libcurl compares the names by itself, behind a certificate that is sound.
    if result == CURLE_PEER_FAILED_VERIFICATION, text.contains(" match") {
      return TLSCause.certificate(62, names: certificateNames, or: text)
    }
    return Self.failure(in: text)?.text ?? text
  }

  func refusesCertificate(_ result: CURLcode) -> Bool {
    result == CURLE_PEER_FAILED_VERIFICATION || shim_get_long(easy, CURLINFO_SSL_VERIFYRESULT) > 1
  }

  /// Whether the server closed or reset the connection during the handshake. libcurl has no code of its own for that.
  func lostHandshake(_ result: CURLcode) -> Bool {
    let signs = ["SSL_ERROR_SYSCALL", "Connection reset", "Broken pipe", "unexpected eof"]
    return result == CURLE_SSL_CONNECT_ERROR && signs.contains { failureText.contains($0) }
  }

  /// What is wrong with the texts that a request has for certificates.
  static func flaw(ofTextsIn request: HTTPClientRequest) -> String? {
    do throws(TLSFailure) {
      if let text = request.authorities { _ = try TLSAuthorities(pem: text) }
      if let text = request.clientCertificate { _ = try TLSIdentity(pem: text) }
      return nil
    } catch { return error.text }
  }

  /// What a server says of this side's certificate.
  func certificateRefusal(_ text: String) -> String? {
    guard let failure = Self.failure(in: text), failure.refusesOwnCertificate else { return nil }
    return failure.text
  }

  /// Whether the server rejected every protocol that was offered by ALPN.
  var lacksCommonProtocol: Bool { Self.failure(in: failureText)?.isWithoutCommonProtocol == true }

  /// `… error:0A00010B:SSL routines::…`, with OpenSSL's number.
  private static func failure(in text: String) -> TLSFailure? {
    let parts = text.split(separator: ":")
    guard let mark = parts.firstIndex(where: { $0.hasSuffix("error") }), mark + 1 < parts.count else { return nil }
    return UInt(parts[mark + 1], radix: 16).map { TLSFailure.of($0, isOpen: false) }
  }

  /// Those of the server's own certificate: `DNS:a.example, IP Address:192.0.2.1`.
  private var certificateNames: [String] {
    var names: [String] = []
    for line in certificateLines where line.hasPrefix("X509v3 Subject Alternative Name:") {
      for name in line.split(separator: ":", maxSplits: 1)[1].split(separator: ",") {
        names += name.split(separator: ":", maxSplits: 1).dropFirst().map(String.init)
      }
    }
    return names
  }

  /// What libcurl has noted of the first certificate.
  private var certificateLines: [String] {
    var lines: [String] = []
    // Both lists are libcurl's, until the next transfer.
    let chain = shim_get_certificates(easy)
    guard let chain, chain.pointee.num_of_certs > 0 else { return lines }
    var line = chain.pointee.certinfo[0]
    while let here = line {
      lines.append(String(cString: here.pointee.data))
      line = here.pointee.next
    }
    return lines
  }
}
