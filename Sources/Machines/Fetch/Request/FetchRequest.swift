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
  /// In place of `body`.
  package var fileBody: FileBody?
  /// A scheme that takes more than a fixed header.
  package var authorization: Authorization?
  /// Their own domains and paths decide where these cookies go, so `removeCredentials` leaves them.
  package var login: LoginCookies?
  /// Whether a crawl or a listing keeps the cookies that its site sets.
  package var keepsCookies = true
  package var expected = ExpectedStatus.belowErrors
  /// Nil leaves the limit to the attempt.
  package var timeout: Duration?
  package var idleTimeout: Duration?
  package var followsRedirects = true
  package var maxRedirects = 10
  /// Of the part of the decompressed body that is kept in memory.
  package var maxBodyBytes = FetchLimits.defaultBodyBytes
  package var proxy: String?
  package var verifiesTLS = true
  /// CA certificates as PEM text.
  package var authorities: String?
  package var clientCertificate: String?
  package var version: Version?
  /// Whether redirects use the strict `CredentialScope`.
  package var hasStrictScope = false
  /// For a URL that a public site has chosen.
  package var forbidsPrivateAddresses = false
  /// The same for the redirects that follow a public address.
  package var staysPublic = false
  /// A page of a listing, which may advance a cursor at the server although it is a GET.
  package var isPage = false
  package var ignoredChecks = CheckSet()
  /// Nil also for a request that the cache cannot serve.
  package var cache: CacheArgument?
  /// A 404 or 410 is a success if the cache shows that the resource has existed.
  package var acceptsRemoval = false

  package var url: String { target.url }
  package var host: String { target.host }
  /// For messages.
  package var summary: String { "\(method) \(URLTarget.forPeople(url))" }

  /// For a URL that a response chose, outside the `CredentialScope`.
  package mutating func removeCredentials() {
    CredentialScope(isStrict: true).removeCredentials(from: &headers, hasProxy: proxy != nil)
    (authorization, clientCertificate) = (nil, nil)
  }
}
