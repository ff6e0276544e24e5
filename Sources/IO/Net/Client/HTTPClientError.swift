import Glibc
import Loop

/// The error of a failed `HTTPClient` request: the kind of failure, the host, and whether the request may have had an
/// effect.
package struct HTTPClientError: Error, Hashable, Sendable, CustomStringConvertible {
  package enum Code: String, Sendable, CaseIterable {
    /// The URL is invalid, or its scheme is neither http nor https.
    case badURL = "bad_url"
    /// The method, a header or the body cannot be sent over HTTP.
    case badRequest = "bad_request"
    /// The host name has no address, or no name server responded in time.
    case dns
    /// No connection was established within the connect timeout, or the process is out of file descriptors.
    case connect
    /// The TLS handshake failed: for example, the peer does not speak TLS or its certificate is not valid for the host.
    case tls
    /// The total timeout or the idle timeout expired.
    case timeout
    /// The response body is larger than the limit that the request sets.
    case tooLarge = "too_large"
    case headTooLarge = "head_too_large"
    case tooManyRedirects = "too_many_redirects"
    /// The connection closed before the response was complete.
    case closed
    /// The response is not valid HTTP.
    case protocolError = "protocol_error"
    /// The client's SSRF rules (`TargetRules`) deny the target.
    case forbidden
    /// The request was canceled, the Swift task that awaited it was canceled, or the client was closed.
    case cancelled
  }

  package let code: Code
  /// The `host:port` of the server. With a proxy, the text is `host:port through the proxy host:port`. Empty if the
  /// request failed before its URL was parsed, or if the URL is invalid.
  package let host: String
  /// A one-line, human-readable message with the host and the cause.
  package let message: String
  /// Whether the server certainly has not processed the request, either because no part of the request was sent, or
  /// because the server refused it without processing it. Such a request is safe to retry even if it is not idempotent.
  package let isKnownUnprocessed: Bool
  /// Which certificate was rejected, the server's or the client's own; nil for other failures.
  package let certificate: Certificate?
  /// The status and URL of the final response, if its head (status line and headers) arrived before the failure.
  package let response: Response?

  package struct Response: Hashable, Sendable {
    package let status: Int
    package let url: String

    package init(status: Int, url: String) {
      self.status = status
      self.url = url
    }
  }

  package enum Certificate: Hashable, Sendable { case server, client }

  package init(
    _ code: Code, host: String, _ message: String, isKnownUnprocessed: Bool, certificate: Certificate? = nil,
    response: Response? = nil
  ) {
    self.code = code
    self.host = host
    self.message = message
    self.isKnownUnprocessed = isKnownUnprocessed
    self.certificate = certificate
    self.response = response
  }

  package var description: String { message }

  /// Whether the DNS lookup found that the host has no address. False if the lookup failed because no name server
  /// responded.
  package var isUnknownHost: Bool { code == .dns && Resolver.indicatesNoAddress(message) }

  /// Whether the server's certificate does not chain to a trusted CA. The cause may be just a missing intermediate
  /// certificate.
  package var isUnknownIssuer: Bool {
    certificate == .server && message.contains(CertificateErrorMessage.unknownIssuer)
  }

  /// Whether the host refused the connection (`ECONNREFUSED`).
  package var isRefused: Bool {
    code == .connect && message.hasSuffix(": \(LoopError.text(of: ECONNREFUSED))")
  }
}
