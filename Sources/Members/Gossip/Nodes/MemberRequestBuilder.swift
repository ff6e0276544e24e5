package import HTTP
import Loop
package import Net

/// Builds HTTP requests to other members, in plaintext or with mTLS. With mTLS, the server's certificate is verified
/// against the member's name rather than its address, because the address is known only from gossip.
///
/// Guarded by: the loop's thread.
package final class MemberRequestBuilder: @unchecked Sendable {
  /// The mTLS credentials, as PEM text. `caBundle` holds the trusted CAs. `certificate` holds both this member's
  /// certificate and its private key.
  package struct TLSCredentials: Sendable {
    let caBundle: String
    let certificate: String

    package init(caBundle: String, certificate: String) {
      self.caBundle = caBundle
      self.certificate = certificate
    }
  }

  /// The current credentials, replaced when their files are reloaded; nil if members use plaintext HTTP.
  package var tlsCredentials: TLSCredentials?

  package init(tlsCredentials: TLSCredentials? = nil) { self.tlsCredentials = tlsCredentials }

  /// Returns a request to another member's API.
  ///
  /// - Parameters:
  ///   - path: the path, including any query string.
  ///   - member: the member's name.
  ///   - http: the address of the member's HTTP API.
  package func request(
    _ path: String, of member: String, at http: Authority, method: String = "GET"
  ) -> HTTPClientRequest {
    var request = HTTPClientRequest("\(tlsCredentials == nil ? "http" : "https")://\(http)\(path)", method: method)
    // Cluster-internal requests are exempt from `TargetRules`, the restrictions on which addresses may be contacted. A
    // redirect could therefore lead to any address (SSRF), so redirects are not followed.
    request.isClusterInternal = true
    request.followsRedirects = false
    guard let tlsCredentials else { return request }
    request.caBundle = tlsCredentials.caBundle
    request.clientCertificate = tlsCredentials.certificate
    request.memberName = member
    return request
  }
}
