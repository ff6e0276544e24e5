package import HTTP
import Loop
package import Net

/// How this process asks other members over HTTP: in the clear, or with certificates on both sides. Whoever answers
/// must prove to be the member that was meant, for gossip alone says where it is.
///
/// Guarded by: the loop's thread.
package final class MemberCalls: @unchecked Sendable {
  /// PEM texts: whom to believe, and this member's own certificate and key.
  package struct Proof: Sendable {
    let authorities: String
    let certificate: String

    package init(authorities: String, certificate: String) {
      (self.authorities, self.certificate) = (authorities, certificate)
    }
  }

  /// Changes when its files are read again; nil: members speak in the clear.
  package var proof: Proof?

  package init(proof: Proof? = nil) { self.proof = proof }

  /// - Parameters:
  ///   - path: with its query.
  ///   - member: its name.
  ///   - http: where its API is dialled.
  package func request(
    _ path: String, of member: String, at http: Authority, method: String = "GET"
  ) -> HTTPClientRequest {
    var request = HTTPClientRequest("\(proof == nil ? "http" : "https")://\(http)\(path)", method: method)
    // Where a member points would be reached past every rule.
    (request.isOfCluster, request.followsRedirects) = (true, false)
    guard let proof else { return request }
    (request.authorities, request.clientCertificate) = (proof.authorities, proof.certificate)
    request.member = member
    return request
  }
}
