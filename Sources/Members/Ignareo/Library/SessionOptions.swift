internal import Fetch
internal import HTTP
internal import Net

extension Session {
  /// The defaults for all requests of a session.
  ///
  /// ```swift
  /// var options = Session.Options(baseURL: "https://shop.example/api", headers: ["Accept": "application/json"])
  /// options.timeout = .seconds(10)
  /// options.maxBodyBytes = 1 << 20
  /// try await context.session(options).get("/items").checked()
  /// ```
  public struct Options: Sendable {
    /// The URL to which request URLs without a scheme are appended, with one `/` in between. Defaults to `nil`, in
    /// which case every request needs an absolute URL.
    ///
    /// The base URL must have a scheme, and must not have a query or a fragment. Its path is always kept: `/items` with
    /// the base URL `https://shop.example/api` becomes `https://shop.example/api/items`.
    public var baseURL: String?
    /// The headers that are sent with every request, to any host. Defaults to none.
    ///
    /// A request's own header replaces the session's header of the same name. A redirect to another origin drops
    /// headers that contain one of the batch's secrets or are named like a credential, such as `X-Api-Key`.
    public var headers: [String: String] = [:]
    /// The timeout for a whole request, up to the last byte of the response and including redirects. Defaults to 60
    /// seconds.
    ///
    /// Time that the request spends queued, for example for a free connection or under a rate limit, does not count.
    /// When the timeout expires, the request throws a `TaskFailure` with the code `timeout`.
    public var timeout = Duration.seconds(60)
    /// The timeout for establishing a connection, including the TLS handshake. Defaults to 10 seconds.
    ///
    /// When the timeout expires, the request throws a `TaskFailure` with the code `connect`.
    public var connectTimeout = Duration.seconds(10)
    /// Whether to follow redirects. If `false`, the redirect response itself is returned. Defaults to `true`.
    public var followsRedirects = true
    /// The maximum number of redirects to follow for one request. Defaults to 10.
    ///
    /// A request that exceeds the limit throws a `TaskFailure` with the code `httpStatus`.
    public var maxRedirects = 10
    /// The maximum size of a response body after decompression, in bytes. Defaults to 64 MiB.
    ///
    /// For a larger body, the request throws a `TaskFailure` with the code `tooLarge`.
    public var maxBodyBytes = 64 << 20
    /// Whether to verify the server's TLS certificate. Defaults to `true`.
    ///
    /// - Warning: If this is `false`, an attacker can impersonate the server.
    public var verifiesTLS = true
    /// The URL of a proxy, such as `http://proxy.example:3128`. The scheme can be `http`, `https`, `socks4a` or
    /// `socks5h`.
    ///
    /// Defaults to `nil`, which means no proxy. Environment variables such as `HTTPS_PROXY` are ignored.
    public var proxy: String?

    /// Creates options with the given base URL and headers. All other properties have their default values.
    public init(baseURL: String? = nil, headers: [String: String] = [:]) {
      self.baseURL = baseURL
      self.headers = headers
    }
  }
}

/// Applies the session's options to an individual request.
extension Session.Options {
  func apply(to request: inout HTTPClientRequest) {
    request.timeout = timeout
    request.connectTimeout = connectTimeout
    request.followsRedirects = followsRedirects
    request.maxRedirects = maxRedirects
    request.maxBodyBytes = maxBodyBytes
    request.verifiesTLS = verifiesTLS
    request.proxy = proxy
  }

  // MARK: URLs

  /// Returns the absolute URL of a request, with the query parameters appended.
  func url(_ text: String, _ query: [(name: String, value: String)]) throws(TaskFailure) -> String {
    let absoluteURL = Self.hasScheme(text) ? text : try appendingToBaseURL(text)
    return URLTarget.adding(query, to: absoluteURL)
  }

  /// Appends a relative URL to `baseURL`.
  private func appendingToBaseURL(_ text: String) throws(TaskFailure) -> String {
    guard let baseURL else {
      throw TaskFailure(.badArguments, "'\(text)' is not an absolute URL, and the session has no base URL")
    }
    guard Self.hasScheme(baseURL), !baseURL.contains("?"), !baseURL.contains("#") else {
      throw TaskFailure(
        .badArguments, "the session's base URL is invalid: use a scheme, a host, an optional path and no query")
    }
    if text.isEmpty || text.hasPrefix("?") || text.hasPrefix("#") { return baseURL + text }
    let base = baseURL.hasSuffix("/") ? baseURL.dropLast() : baseURL[...]
    return base + "/" + (text.hasPrefix("/") ? text.dropFirst() : text[...])
  }

  /// Returns whether the text starts with a URL scheme (RFC 3986, section 3.1) followed by `://`.
  private static func hasScheme(_ text: String) -> Bool {
    if text.hasPrefix("http://") || text.hasPrefix("https://") { return true }
    guard let colon = text.utf8.firstIndex(of: UInt8(ascii: ":")), colon > text.startIndex else { return false }
    return text[colon...].utf8.starts(with: "://".utf8)
      && text[..<colon].utf8.allSatisfy { byte in
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
          UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "+"), UInt8(ascii: "-"), UInt8(ascii: "."):
          true
        default: false
        }
      }
  }

  // MARK: Header fields

  /// Returns the session's headers followed by the request's headers, each group sorted by name. A request header
  /// replaces the session's header of the same name.
  func fields(_ requestHeaders: [String: String]) throws(TaskFailure) -> HTTPHeaders {
    var fields = HTTPHeaders()
    if headers.isEmpty, requestHeaders.isEmpty { return fields }
    for (name, value) in headers.sorted(by: { $0.key < $1.key }) { try Self.add(name, value, to: &fields) }
    for name in requestHeaders.keys { fields.remove(name) }
    for (name, value) in requestHeaders.sorted(by: { $0.key < $1.key }) { try Self.add(name, value, to: &fields) }
    return fields
  }

  /// Validates a header and adds it to `fields`. Validation prevents header injection through a line break in a value.
  /// A header that the HTTP client already implies (`Connection: keep-alive`) is skipped, and one that only the client
  /// may set, such as `Content-Length`, is an error.
  private static func add(_ name: String, _ value: String, to fields: inout HTTPHeaders) throws(TaskFailure) {
    guard HTTPHeaders.isValidName(name) else {
      throw TaskFailure(.badArguments, "'\(name)' is not a valid header name")
    }
    guard HTTPHeaders.isValidValue(value) else {
      throw TaskFailure(.badArguments, "the header '\(name)' must not contain control characters")
    }
    switch HTTPFields.role(of: name, value) {
    case .sent: fields.add(name, value)
    case .implied: break
    case .managedByClient:
      throw TaskFailure(.badArguments, "the header '\(name)' is managed by the HTTP client and cannot be set")
    }
  }
}
