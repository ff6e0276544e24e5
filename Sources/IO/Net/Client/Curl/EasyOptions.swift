import CCurl
import Clockwork

/// The libcurl options that rarely differ between requests. `HTTPClient` pools its easy handles (libcurl's per-request
/// objects, wrapped by `EasyHandle`), and does not reconfigure a handle that already has the same options.
struct EasyOptions: Equatable {
  enum Method: Equatable {
    case get, head, post
    /// Any other method, or a `GET` that has a body.
    case other(String, hasBody: Bool)
  }

  var method: Method
  var proxy: String?
  var version: HTTPClientRequest.VersionPolicy
  var connectTimeoutMilliseconds: Int
  var verifiesTLS: Bool
  /// Whether libcurl decompresses response bodies. If false, any decompression is left to `HTTPClient`'s own decoder.
  var decompresses: Bool
  var caBundle: String?
  var clientCertificate: String?
  /// Whether to wait for a connection that another request is opening, in the hope of sharing it over HTTP/2
  /// (`CURLOPT_PIPEWAIT`). True only if ALPN may negotiate HTTP/2 for this request.
  var mayMultiplex: Bool
  /// Whether every request needs its own connection. This works around a bug in libcurl 7.88: when it reuses a
  /// cleartext HTTP/2 connection (prior knowledge), it starts a second HTTP/2 session on top of the first.
  let wantsFreshConnections: Bool

  /// - Parameter policy: the HTTP version policy to use in place of `request.version`.
  init(_ request: HTTPClientRequest, proxy: String?, policy: HTTPClientRequest.VersionPolicy, decompresses: Bool) {
    let hasBody = if case .none = request.body { false } else { true }
    let isOverTLS = request.url.hasPrefix("https:")
    method =
      switch request.method {
      case "GET" where !hasBody: .get
      case "HEAD": .head
      case "POST": .post
      // These methods are always sent with a body, which may be empty (`Content-Length: 0`). Without that header, a
      // server may wait for a body that never comes (RFC 9110, section 8.6).
      case "PUT", "PATCH": .other(request.method, hasBody: true)
      default: .other(request.method, hasBody: hasBody)
      }
    self.proxy = proxy
    connectTimeoutMilliseconds = max(1, Int(clamping: request.connectTimeout.inNanoseconds / 1_000_000))
    verifiesTLS = request.verifiesTLS
    self.decompresses = decompresses
    caBundle = request.caBundle
    clientCertificate = request.clientCertificate
    // Over TLS, HTTP/2 is negotiated by ALPN. Without TLS, it requires prior knowledge.
    version = policy == .http2 && isOverTLS ? .automatic : policy
    mayMultiplex = version == .automatic && isOverTLS
    wantsFreshConnections = version == .http2 && Curl.hasH2CReuseBug
  }

  var hasBody: Bool {
    switch method {
    case .get, .head: false
    case .post: true
    case .other(_, let hasBody): hasBody
    }
  }

  /// Resets the handle and applies all options.
  func apply(to handle: EasyHandle, _ configuration: HTTPClientConfiguration) {
    let easy = handle.easy
    curl_easy_reset(easy)
    handle.setUpCallbacks()
    shim_set_long(easy, CURLOPT_NOSIGNAL, 1)
    shim_set_string(easy, CURLOPT_PROTOCOLS_STR, "http,https")
    shim_set_list(easy, CURLOPT_HTTP200ALIASES, Curl.icyStatusAliases)
    shim_set_long(easy, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1)
    // -1 keeps libcurl's DNS cache entries forever, since `HTTPClient` resolves names and expires the entries itself.
    // With any other value, libcurl scans its whole DNS cache after every transfer.
    shim_set_long(easy, CURLOPT_DNS_CACHE_TIMEOUT, -1)
    // TCP keepalive detects a dead peer during a long-lived response.
    shim_set_long(easy, CURLOPT_TCP_KEEPALIVE, 1)
    shim_set_long(easy, CURLOPT_MAXLIFETIME_CONN, ClientLimits.curlMaxConnectionAgeSeconds)
    shim_set_long(easy, CURLOPT_CONNECTTIMEOUT_MS, connectTimeoutMilliseconds)
    // The next two options are set even without a proxy, so that libcurl ignores environment variables such as
    // `http_proxy` and `no_proxy`.
    shim_set_string(easy, CURLOPT_NOPROXY, proxy == nil ? "*" : "")
    shim_set_string(easy, CURLOPT_PROXY, proxy)
    if let userAgent = configuration.userAgent { shim_set_string(easy, CURLOPT_USERAGENT, userAgent) }
    applyTLS(to: easy, configuration)
    // An empty string enables every content coding that this libcurl was built with.
    if decompresses { shim_set_string(easy, CURLOPT_ACCEPT_ENCODING, "") }
    shim_set_long(easy, CURLOPT_HTTP_VERSION, Int(versionOption))
    if mayMultiplex { shim_set_long(easy, CURLOPT_PIPEWAIT, 1) }
    // `CURLOPT_RTSP_REQUEST` is meant for RTSP, but this value has a side effect on HTTP: libcurl no longer resends
    // requests on its own, except for refused HTTP/2 streams. `EasyHandle.shouldRestart` decides instead.
    if EasyHandle.retriesOnlyRefusedStreams { shim_set_long(easy, CURLOPT_RTSP_REQUEST, CURL_RTSPREQ_RECEIVE) }
    applyMethod(to: easy)
    handle.options = self
  }

  private func applyTLS(to easy: UnsafeMutableRawPointer, _ configuration: HTTPClientConfiguration) {
    // The default CA directory is cleared, because while a directory is set, libcurl does not cache the parsed CAs and
    // reloads them for each connection.
    if caBundle != nil || configuration.caFile != nil {
      shim_set_string(easy, CURLOPT_CAPATH, nil)
      shim_set_long(easy, CURLOPT_CA_CACHE_TIMEOUT, Self.caCacheSeconds)
    }
    if let file = configuration.caFile {
      CAFileCache.prepareSystemBundle()
      shim_set_string(easy, CURLOPT_CAINFO, file)
      shim_set_string(easy, CURLOPT_PROXY_CAINFO, file)
    }
    if let caBundle {
      Self.setBlob(caBundle, CURLOPT_CAINFO_BLOB, easy)
      // The request's CA bundle is also used to verify an HTTPS proxy, because one of its CAs may have signed the
      // proxy's certificate.
      Self.setBlob(caBundle, CURLOPT_PROXY_CAINFO_BLOB, easy)
    }
    if let clientCertificate {
      Self.setBlob(clientCertificate, CURLOPT_SSLCERT_BLOB, easy)
      Self.setBlob(clientCertificate, CURLOPT_SSLKEY_BLOB, easy)
    }
    shim_set_long(easy, CURLOPT_CERTINFO, 1)
    if !verifiesTLS {
      for option in [
        CURLOPT_SSL_VERIFYPEER, CURLOPT_SSL_VERIFYHOST, CURLOPT_PROXY_SSL_VERIFYPEER, CURLOPT_PROXY_SSL_VERIFYHOST,
      ] {
        shim_set_long(easy, option, 0)
      }
    }
  }

  /// How long libcurl caches the parsed CA file, in seconds. Changes to the file may go unnoticed for that long.
  private static let caCacheSeconds = 600

  private static func setBlob(_ text: String, _ option: CURLoption, _ easy: UnsafeMutableRawPointer) {
    var text = text
    _ = text.withUTF8 { shim_set_blob(easy, option, $0.baseAddress, $0.count) }
  }

  private var versionOption: Int {
    switch version {
    case .automatic: CURL_HTTP_VERSION_2TLS
    case .http1: CURL_HTTP_VERSION_1_1
    case .http2: CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE
    }
  }

  private func applyMethod(to easy: UnsafeMutableRawPointer) {
    switch method {
    case .get: break
    case .head: shim_set_long(easy, CURLOPT_NOBODY, 1)
    case .post: shim_set_long(easy, CURLOPT_POST, 1)
    case .other(let name, let hasBody):
      if hasBody { shim_set_long(easy, CURLOPT_POST, 1) }
      shim_set_string(easy, CURLOPT_CUSTOMREQUEST, name)
    }
  }
}
