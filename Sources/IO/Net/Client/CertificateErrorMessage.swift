/// The error messages for a server certificate that fails verification, shared by the client's two HTTP
/// implementations, `HTTP1Engine` and `CurlEngine`. Each message is appended to the server's name, as in
/// "example.com:443: its certificate was revoked", and includes a remedy if there is one.
enum CertificateErrorMessage {
  static let unknownIssuer =
    "its certificate is signed by an unknown CA, or the server omits an intermediate certificate"

  /// Returns the message for a certificate verification error.
  ///
  /// - Parameters:
  ///   - code: an OpenSSL `X509_V_ERR_*` value from `x509_vfy.h`, such as 10 for `X509_V_ERR_CERT_HAS_EXPIRED`.
  ///   - names: the names that the certificate is valid for, if known. They are listed if the error is a host name or
  ///     IP address mismatch.
  ///   - fallback: OpenSSL's own message, used for codes that have no message here.
  static func text(_ code: Int, names: [String] = [], or fallback: String) -> String {
    switch code {
    case 9: "its certificate is not valid yet: check this machine's clock and the server's"
    case 10: "its certificate has expired: the server needs a new one, unless this machine's clock is wrong"
    case 18: "its certificate is self-signed; pass it as a CA certificate to trust it"
    case 2, 19, 20, 21: "\(unknownIssuer); pass the missing one as a CA certificate to trust it"
    case 23: "its certificate was revoked"
    case 26: "its certificate is not valid for server authentication"
    case 62, 64:
      names.isEmpty ? "its certificate is for another name" : "its certificate is for \(formatNames(names)) only"
    case 66, 67, 68: "its certificate uses a weak key or signature: the server needs a new one"
    default: "certificate verification failed: \(fallback)"
    }
  }

  /// Joins the first five names and counts the rest, because a certificate may hold hundreds.
  private static func formatNames(_ names: [String]) -> String {
    let shown = names.prefix(5).joined(separator: ", ")
    return names.count <= 5 ? shown : "\(shown) and \(names.count - 5) more names"
  }
}
