package import HTTP
package import Messages

/// What to send, how to connect, and which statuses count as success.
package struct FetchRequest: Sendable {
  package enum Version: String, Sendable {
    case http1 = "1.1"
    case http2 = "2"
  }

  package var target: URLTarget
  package var method = "GET"
  package var headers = HTTPHeaders()
  package var body: [UInt8]?
  /// A body that is streamed from files, used instead of `body`.
  package var fileBody: FileBody?
  /// Digest or OAuth 2 authentication. A scheme that needs only a fixed header is in `headers` instead.
  package var authorization: Authorization?
  /// The cookies of a login. Their own domains and paths decide where they are sent, so `removeCredentials` leaves
  /// them.
  package var login: LoginCookies?
  /// Whether a crawl or a paginated listing keeps the cookies that its site sets.
  package var keepsCookies = true
  package var expected = ExpectedStatus.belowErrors
  /// If nil, only the attempt's timeout applies.
  package var timeout: Duration?
  package var idleTimeout: Duration?
  package var followsRedirects = true
  package var maxRedirects = 10
  /// The limit for the part of the decompressed body that is kept in memory.
  package var maxBodyBytes = FetchLimits.defaultBodyBytes
  package var proxy: String?
  package var verifiesTLS = true
  /// CA certificates as PEM text.
  package var caCertificates: String?
  package var clientCertificate: String?
  package var version: Version?
  /// Whether redirects use the strict `CredentialScope` (the policy for which origins may receive the request's
  /// credentials).
  package var hasStrictScope = false
  /// SSRF protection, set for a URL that came from a public site.
  package var forbidsPrivateAddresses = false
  /// Whether redirects may not lead to a private address once the request has reached a public one.
  package var staysPublic = false
  /// Whether this requests a page of a paginated listing, which may advance a cursor at the server although it is a
  /// GET.
  package var isPage = false
  package var ignoredChecks = CheckSet()
  /// The response cache settings. Nil if the task has none, or if the cache cannot serve this request.
  package var cache: CacheArgument?
  /// Whether a 404 or 410 counts as success if the cache shows that the resource once existed.
  package var acceptsRemoval = false

  package init(target: URLTarget) { self.target = target }

  package var url: String { target.url }
  package var host: String { target.host }
  /// The method and the URL without credentials, for messages.
  package var summary: String { "\(method) \(URLTarget.forDisplay(url))" }

  /// Call this when the URL came from a response, and its origin may not receive the request's credentials.
  package mutating func removeCredentials() {
    CredentialScope(isStrict: true).removeCredentials(from: &headers, hasProxy: proxy != nil)
    authorization = nil
    clientCertificate = nil
  }
}
