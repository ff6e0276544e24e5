package import Clockwork
package import HTTP

/// One request, and how long, how much and by what way it may take.
package struct HTTPClientRequest: Sendable {
  package enum Body: Sendable {
    case none
    case bytes([UInt8])
    /// Bytes that are still being made; they are sent as they come.
    case upload(HTTPUpload)

    @inline(__always) var isReplayable: Bool {
      if case .upload(let upload) = self { upload.source != nil } else { true }
    }

    /// Nil if it is sent chunked.
    var byteCount: Int? {
      switch self {
      case .none: 0
      case .bytes(let bytes): bytes.count
      case .upload(let upload): upload.byteCount
      }
    }

    var inlineBytes: [UInt8]? {
      switch self {
      case .none: nil
      case .bytes(let bytes): bytes
      case .upload(let upload): upload.source?.inlineBytes
      }
    }
  }

  package enum VersionPolicy: Sendable {
    /// HTTP/1.1, and HTTP/2 where a server speaks nothing else.
    case automatic
    case http1
    /// Over TLS where the server agrees, else HTTP/1.1. Without TLS at once: libcurl 7.88 breaks such a connection when
    /// more is asked of it at once than the server takes.
    case http2
  }

  /// What becomes of an answer's body. `maxBodyBytes` is about bodies that are kept.
  package enum BodyUse: Sendable {
    case kept
    /// Read to its end for its size, and dropped.
    case counted
    /// Nobody wants it: the answer may end behind its head.
    case dropped
    /// The first `ClientLimits.sampledBytes` are kept, and the rest is dropped.
    case sampled
    /// Kept up to `maxBodyBytes`, where the response ends instead of failing.
    case truncated
  }

  package struct Credentials: Hashable, Sendable {
    package var user: String
    package var password: String

    package init(user: String, password: String) { (self.user, self.password) = (user, password) }
  }

  package var method: String
  package var url: String
  /// Sent as they are. `Content-Length` and `Transfer-Encoding` are left out: the framing is the client's.
  package var headers: HTTPHeaders
  package var body: Body

  /// From `start` to the last byte, with every redirect; nil: unlimited. Waits in the client's queues count only for a
  /// request without a gate or an observer.
  package var timeout: Duration? = .seconds(60)
  /// From dialling to the end of the TLS handshake, for each redirect anew. Ends with the code `connect`.
  package var connectTimeout: Duration = .seconds(10)
  /// The longest silence: neither a byte received nor one sent. For answers that last. Not counted while paused.
  package var idleTimeout: Duration?
  /// A response that accepts the request counts only once the server has the whole body. Members respond early to
  /// a body that they do not need.
  package var requiresWholeBody = false
  package var followsRedirects = true
  /// Called on the loop before a redirect turns the request into a GET. A returned cause fails the transfer instead.
  package var objectionToGet: (@Sendable (_ status: Int, _ source: String, _ target: String) -> String?)?
  package var maxRedirects = 10
  /// Of the decoded body, so that a compressed one cannot swell. nil: `ClientLimits.collectedBytes` for `fetch`, no
  /// limit for a streamed answer.
  package var maxBodyBytes: Int?
  package var bodyUse = BodyUse.kept
  /// The body of a response with such a status is sampled, whatever `bodyUse` says.
  package var isError: (@Sendable (_ status: Int) -> Bool)?
  /// The connection is set up at once, and the request is written no earlier than this.
  package var notBefore: Instant?
  /// `http://`, `https://`, `socks4a://` or `socks5h://` and `host:port`; nil: none, whatever the environment says.
  package var proxy: String?
  package var verifiesTLS = true
  /// Certificate authorities as PEM text, instead of the system's.
  package var authorities: String?
  /// This side's own certificate and its key as PEM text, for servers that ask who calls.
  package var clientCertificate: String?
  /// The member of the cluster that must answer, which proves it by its certificate, whatever its host is called.
  package var member: String?
  /// The cluster's own call, for which rules about targets do not hold.
  package var isOfCluster = false
  /// No hop may go to one of the `PrivateAddresses`, whatever the rules about targets allow.
  package var forbidsPrivateAddresses = false
  /// The first hop that has only public addresses sets `forbidsPrivateAddresses`.
  package var staysPublic = false
  package var addressLog: AddressLog?
  /// For servers that want to be told by `Digest` (RFC 7616), which takes a question first; other schemes are a field.
  package var digest: Credentials?
  /// Gives the `Authorization` header when the request is written, because a token may expire while it is queued.
  /// Nil cancels the request before any of it is sent.
  package var authorization: (@Sendable () -> String?)?
  /// Whether redirects use the strict `CredentialScope`.
  package var hasStrictScope = false
  /// The `Referer` header is not the user's own, so redirects apply the `Referrer` policy to it.
  package var hasAutomaticReferrer = false
  /// Asks for a compressed answer and decodes it. When false, a compressed answer comes as it is.
  package var acceptsCompression = false
  package var version = VersionPolicy.automatic
  package var cookies: (any CookieSource)?
  /// Whether the request may be sent a second time when a kept-alive connection turns out to be dead after it was
  /// sent; nil: as RFC 9110, section 9.2.2, says of its method.
  package var isIdempotent: Bool?
  /// Decides when each hop may go to its host.
  package var gate: (any RequestGate)?
  /// The resolver serves groups in turn, so that one batch's slow names do not delay another's.
  package var lookupGroup = 0

  package init(
    _ url: String, method: String = "GET", headers: HTTPHeaders = [:], body: Body = .none
  ) {
    (self.url, self.method, self.headers, self.body) = (url, method, headers, body)
  }

  @inline(__always) var mayBeSentTwice: Bool {
    Self.mayBeSentTwice(method, body, isIdempotent: isIdempotent)
  }

  /// Takes the fields, for a caller that must not copy the whole request.
  static func mayBeSentTwice(_ method: String, _ body: Body, isIdempotent: Bool?) -> Bool {
    body.isReplayable && (isIdempotent ?? HTTPMethod.isIdempotent(method))
  }

  /// An error or a redirect to another address tells the client to stop sending (RFC 9112, section 9.5).
  @inline(__always) func mustFinishBody(after status: Int, _ headers: HTTPHeaders) -> Bool {
    requiresWholeBody && (status < 300 || status == 303 || status == 302 && leadsToResult(headers))
  }

  /// Most frameworks respond 302 to a POST where they mean 303. The same path at another origin is a move.
  private func leadsToResult(_ headers: HTTPHeaders) -> Bool {
    guard method == "POST", let source = ParsedURL(url),
      let target = headers["location"].flatMap({ ParsedURL($0, base: source) })
    else { return false }
    return target.path != source.path || target.hasSameOrigin(as: source)
  }

  /// What makes it impossible to send. (Headers are validated when they are added.)
  var flaw: String? {
    if method == "GET" || method == "POST" { return nil }
    guard HTTPHeaders.isName(method) else { return "the method \"\(method)\" is not a valid HTTP token" }
    if method == "HEAD", case .none = body { return nil }
    return method == "HEAD" ? "HEAD has no body" : nil
  }

  /// Its method and URL, without the credentials and the query.
  var redactedSummary: String {
    let text = url.prefix { $0 != "?" && $0 != "#" }.prefix(200)
    return "\(method) \(text.lastIndex(of: "@").map { "…" + text[$0...] } ?? text)"
  }
}
