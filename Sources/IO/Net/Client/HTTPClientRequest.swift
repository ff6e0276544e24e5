package import Clockwork
package import HTTP
import Messages

/// An HTTP request with its options: timeouts, size limits, redirects, proxy and TLS. `HTTPClient` runs it as a
/// transfer (`HTTPTransfer`), which covers the request and its redirects.
package struct HTTPClientRequest: Sendable {
  package enum Body: Sendable {
    case none
    case bytes([UInt8])
    /// A streamed body, whose bytes are sent as they become available.
    case upload(HTTPUpload)

    /// Whether the body can be sent again from its start, as a redirect or a retry may require.
    @inline(__always) var isReplayable: Bool {
      if case .upload(let upload) = self { upload.source != nil } else { true }
    }

    /// The content length, or nil if the body is sent with chunked transfer coding.
    var byteCount: Int? {
      switch self {
      case .none: 0
      case .bytes(let bytes): bytes.count
      case .upload(let upload): upload.byteCount
      }
    }

    /// The bytes of the body that are held in memory, or nil if there are none. Before the client follows a redirect to
    /// another origin, it searches these bytes for credentials.
    var inlineBytes: [UInt8]? {
      switch self {
      case .none: nil
      case .bytes(let bytes): bytes
      case .upload(let upload): upload.source?.inlineBytes
      }
    }
  }

  package enum VersionPolicy: Sendable {
    /// HTTP/1.1, or HTTP/2 if the server supports nothing else.
    case automatic
    case http1
    /// HTTP/2. Over TLS it is negotiated by ALPN, with a fallback to HTTP/1.1. Without TLS, the client assumes that the
    /// server supports it (h2c with prior knowledge). Caveat: libcurl 7.88 breaks an h2c connection that gets more
    /// concurrent requests than the server allows.
    case http2
  }

  /// How the client handles the response body. `maxBodyBytes` applies only to `kept` and `truncated`.
  package enum BodyUse: Sendable {
    /// The whole body is delivered to the caller. A body larger than `maxBodyBytes` fails the request.
    case kept
    /// The body is read to its end to measure its size, and discarded.
    case counted
    /// The body is discarded. The client may stop reading the response right after its head.
    case dropped
    /// Only the first `ClientLimits.bodyPrefixBytes` bytes of the body are kept, and the rest is discarded.
    case prefixOnly
    /// The first `maxBodyBytes` bytes of the body are kept. A larger body is cut off there, and does not fail the
    /// request.
    case truncated
  }

  package struct Credentials: Hashable, Sendable {
    package var user: String
    package var password: String

    package init(user: String, password: String) {
      self.user = user
      self.password = password
    }
  }

  package var method: String
  package var url: String
  /// The headers. Most are sent verbatim. Any `Content-Length` or `Transfer-Encoding` set here is ignored, because the
  /// client controls the message framing.
  package var headers: HTTPHeaders
  package var body: Body

  /// The total timeout, from the creation of the `HTTPTransfer` to the last byte of the response, redirects included;
  /// nil means unlimited. Time spent in the client's queues counts toward it, unless the request has a `gate` (see
  /// below) or its transfer has a `TransferObserver`, which is notified of such waits.
  package var timeout: Duration? = .seconds(60)
  /// The timeout from dialing to the end of the TLS handshake. It restarts for each redirect, and its expiry fails the
  /// request with the code `connect`.
  package var connectTimeout: Duration = .seconds(10)
  /// The maximum time without a byte sent or received, for long-lived responses. It does not run while the transfer is
  /// paused.
  package var idleTimeout: Duration?
  /// Whether a successful response is accepted only once the server has received the whole request body. Requests
  /// between cluster members (the processes of this program's own cluster) leave this off, because a member that does
  /// not need a request's body responds without reading that body.
  package var requiresCompleteUpload = false
  package var followsRedirects = true
  /// A callback that runs on the event loop before a redirect changes the method to GET. It returns nil to allow the
  /// redirect, or an error message to fail the transfer. `source` is the URL that was redirected, and `target` is the
  /// new URL.
  package var redirectToGetVeto: (@Sendable (_ status: Int, _ source: String, _ target: String) -> String?)?
  package var maxRedirects = 10
  /// The maximum size of the response body after decompression, which guards against decompression bombs. If nil, the
  /// limit is `ClientLimits.defaultMaxBodyBytes` for `HTTPClient.fetch`, and a streamed response has no limit.
  package var maxBodyBytes: Int?
  package var bodyUse = BodyUse.kept
  /// A predicate that identifies error statuses. Only the start of a matching response's body is kept
  /// (`BodyUse.prefixOnly`), regardless of `bodyUse`.
  package var isErrorStatus: (@Sendable (_ status: Int) -> Bool)?
  /// The earliest time at which the request is written. The connection is established in advance.
  package var notBefore: Instant?
  /// The proxy URL: `http://`, `https://`, `socks4a://` or `socks5h://`, followed by `host:port`. If nil, no proxy is
  /// used, regardless of environment variables.
  package var proxy: String?
  package var verifiesTLS = true
  /// The CA certificates to trust instead of the system's, as PEM text.
  package var caBundle: String?
  /// The client certificate and its private key as PEM text, for servers that require mTLS.
  package var clientCertificate: String?
  /// The name of the cluster member that the server must be. Its certificate is verified against this name instead of
  /// the URL's host.
  package var memberName: String?
  /// Whether this is one of the cluster's internal requests, which are exempt from the SSRF rules in `TargetRules`.
  package var isClusterInternal = false
  /// Whether the request and its redirects are forbidden to connect to `PrivateAddresses` (SSRF protection), even if
  /// `TargetRules` allows those addresses.
  package var forbidsPrivateAddresses = false
  /// Whether to turn on `forbidsPrivateAddresses` as soon as the request or one of its redirects goes to a host whose
  /// addresses are all public. This keeps a public site from redirecting to a private address.
  package var staysPublic = false
  /// Set if the URL is the target of a redirect that the caller follows itself. `TargetGuard` then judges it as one.
  package var redirectSource: RedirectSource?
  /// An object in which the client records whether the request and its redirects went to private addresses.
  package var addressLog: AddressLog?
  /// The credentials for Digest authentication (RFC 7616), which needs a challenge from the server first. For other
  /// schemes, set the `Authorization` header.
  package var digestCredentials: Credentials?
  /// A callback that supplies the `Authorization` header when the request is written, because a token may expire while
  /// the request is queued. Returning nil cancels the request before any of it is sent.
  package var authorizationProvider: (@Sendable () -> String?)?
  /// Whether a redirect to another origin removes nearly every header, instead of only those that look like
  /// credentials. See `CredentialScope`.
  package var hasStrictCredentialScope = false
  /// Whether the `Referer` header was generated rather than set by the user. If so, each redirect recomputes it under
  /// the `strict-origin-when-cross-origin` policy (see `Referrer`).
  package var hasAutomaticReferrer = false
  /// Whether to send `Accept-Encoding` and decompress the response. If false, a compressed body is delivered as is.
  package var acceptsCompression = false
  package var version = VersionPolicy.automatic
  package var cookies: (any CookieSource)?
  /// Whether the request may be resent if a keep-alive connection turns out to be dead after the request was sent on
  /// it. If nil, it may be resent if its method is idempotent (RFC 9110, section 9.2.2).
  package var isIdempotent: Bool?
  /// The admission control, such as a rate limiter, that decides when the request and each of its redirects may be
  /// sent.
  package var gate: (any RequestGate)?
  /// The fairness group of the request's DNS lookups. The resolver serves groups round-robin, so that slow lookups in
  /// one group, such as a batch of tasks, do not delay those of another.
  package var lookupGroup = 0

  package init(
    _ url: String, method: String = "GET", headers: HTTPHeaders = [:], body: Body = .none
  ) {
    self.url = url
    self.method = method
    self.headers = headers
    self.body = body
  }

  @inline(__always) var isRetryable: Bool {
    Self.isRetryable(method, body, isIdempotent: isIdempotent)
  }

  /// Returns whether a request may be resent. This variant takes individual fields, so that a caller can avoid copying
  /// the whole request.
  static func isRetryable(_ method: String, _ body: Body, isIdempotent: Bool?) -> Bool {
    body.isReplayable && (isIdempotent ?? HTTPMethod.isIdempotent(method))
  }

  /// Returns whether the rest of the request body must still be sent after an early response with this status and these
  /// headers. The result is true only if `requiresCompleteUpload` is set and the response is a success or a redirect to
  /// the request's result (such as 303). After an error, or a redirect that moves the request to another URL, the
  /// client should stop sending (RFC 9112, section 9.5).
  @inline(__always) func mustFinishBody(after status: Int, _ headers: HTTPHeaders) -> Bool {
    requiresCompleteUpload && (status < 300 || status == 303 || status == 302 && redirectsToResult(headers))
  }

  /// Returns whether a 302 response to a POST points to the result of the POST. That is assumed, because most
  /// frameworks send 302 where they mean 303 (See Other). The exception is a redirect to the same path at another
  /// origin, which means that the resource has moved.
  private func redirectsToResult(_ headers: HTTPHeaders) -> Bool {
    guard method == "POST", let source = ParsedURL(url),
      let target = headers["location"].flatMap({ ParsedURL($0, base: source) })
    else { return false }
    return target.path != source.path || target.hasSameOrigin(as: source)
  }

  /// The reason why the request cannot be sent, or nil if it is valid. The headers are not checked here, because they
  /// are validated when they are added.
  var validationError: String? {
    if method == "GET" || method == "POST" { return nil }
    guard HTTPHeaders.isValidName(method) else { return "the method \"\(method)\" is not a valid HTTP token" }
    if method == "HEAD", case .none = body { return nil }
    return method == "HEAD" ? "HEAD has no body" : nil
  }

  /// The method and the start of the URL, for error messages. The query and the fragment are omitted, and `secrets` and
  /// everything before an `@` are replaced with "…".
  func summary(masking secrets: [SecretMask]) -> String {
    let text = url.prefix { $0 != "?" && $0 != "#" }
    let shown = text.lastIndex(of: "@").map { Redactor.mask + text[$0...] } ?? text
    return "\(method) \(secrets.excerpt(of: shown.utf8, limit: ClientLimits.quotedURLBytes))"
  }
}
