import CCurl
import Clockwork

/// The options that two requests mostly share: a pooled handle that has them already is not set up again.
struct EasyShape: Equatable {
  enum Method: Equatable {
    case get, head, post
    /// Any other, sent with or without a body.
    case other(String, hasBody: Bool)
  }

  var method: Method
  var proxy: String?
  var version: HTTPClientRequest.VersionPolicy
  var connectMilliseconds: Int
  var verifiesTLS: Bool
  /// Whether libcurl unpacks bodies; else the client does.
  var unpacks: Bool
  var authorities: String?
  var clientCertificate: String?
  /// Rather shares a connection that another request is opening just now, once it is known to take several at a time,
  /// than opening one of its own. Only where TLS negotiates that: elsewhere it would wait in vain.
  var mayShareConnection: Bool
  /// libcurl 7.88 puts HTTP/2 over HTTP/2 where it uses such a connection again that it has not negotiated.
  let wantsFreshConnections: Bool

  /// - Parameter policy: overrides that of the request.
  init(_ request: HTTPClientRequest, proxy: String?, policy: HTTPClientRequest.VersionPolicy, unpacks: Bool) {
    let hasBody = if case .none = request.body { false } else { true }
    let isOverTLS = request.url.hasPrefix("https:")
    method =
      switch request.method {
      case "GET" where !hasBody: .get
      case "HEAD": .head
      case "POST": .post
      // With a body of no bytes: a server may wait for one (RFC 9110, section 8.6).
      case "PUT", "PATCH": .other(request.method, hasBody: true)
      default: .other(request.method, hasBody: hasBody)
      }
    self.proxy = proxy
    connectMilliseconds = max(1, Int(clamping: request.connectTimeout.inNanoseconds / 1_000_000))
    verifiesTLS = request.verifiesTLS
    self.unpacks = unpacks
    (authorities, clientCertificate) = (request.authorities, request.clientCertificate)
    // Over TLS the server is asked first; without it, it has to be known.
    version = policy == .http2 && isOverTLS ? .automatic : policy
    mayShareConnection = version == .automatic && isOverTLS
    wantsFreshConnections = version == .http2 && Curl.confusesPlainHTTP2
  }

  var hasBody: Bool {
    switch method {
    case .get, .head: false
    case .post: true
    case .other(_, let hasBody): hasBody
    }
  }

  /// Sets a handle up from nothing.
  func apply(to handle: EasyHandle, _ configuration: HTTPClientConfiguration) {
    let easy = handle.easy
    curl_easy_reset(easy)
    handle.setUpCallbacks()
    shim_set_long(easy, CURLOPT_NOSIGNAL, 1)
    shim_set_string(easy, CURLOPT_PROTOCOLS_STR, "http,https")
    shim_set_list(easy, CURLOPT_HTTP200ALIASES, Curl.radioStatus)
    shim_set_long(easy, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1)
    // The client itself looks names up and says when they are stale. With any other value libcurl walks through its
    // whole cache after every transfer.
    shim_set_long(easy, CURLOPT_DNS_CACHE_TIMEOUT, -1)
    // A peer whose machine has vanished is noticed on an answer that lasts.
    shim_set_long(easy, CURLOPT_TCP_KEEPALIVE, 1)
    shim_set_long(easy, CURLOPT_MAXLIFETIME_CONN, ClientLimits.curlConnectionSeconds)
    shim_set_long(easy, CURLOPT_CONNECTTIMEOUT_MS, connectMilliseconds)
    // Both keep libcurl from looking for proxies, or for exceptions from them, in the environment.
    shim_set_string(easy, CURLOPT_NOPROXY, proxy == nil ? "*" : "")
    shim_set_string(easy, CURLOPT_PROXY, proxy)
    if let userAgent = configuration.userAgent { shim_set_string(easy, CURLOPT_USERAGENT, userAgent) }
    applyTLS(to: easy, configuration)
    // An empty list stands for every coding that this libcurl was built with.
    if unpacks { shim_set_string(easy, CURLOPT_ACCEPT_ENCODING, "") }
    shim_set_long(easy, CURLOPT_HTTP_VERSION, Int(versionOption))
    if mayShareConnection { shim_set_long(easy, CURLOPT_PIPEWAIT, 1) }
    if EasyHandle.repeatsOnlyRefused { shim_set_long(easy, CURLOPT_RTSP_REQUEST, CURL_RTSPREQ_RECEIVE) }
    applyMethod(to: easy)
    handle.shape = self
  }

  private func applyTLS(to easy: UnsafeMutableRawPointer, _ configuration: HTTPClientConfiguration) {
    // Where a folder is named beside the file, libcurl reads both again for each connection.
    if authorities != nil || configuration.authoritiesFile != nil {
      shim_set_string(easy, CURLOPT_CAPATH, nil)
      shim_set_long(easy, CURLOPT_CA_CACHE_TIMEOUT, Self.authoritiesFresh)
    }
    if let file = configuration.authoritiesFile {
      AuthorityFiles.prepareSystem()
      shim_set_string(easy, CURLOPT_CAINFO, file)
      shim_set_string(easy, CURLOPT_PROXY_CAINFO, file)
    }
    if let authorities {
      Self.set(authorities, CURLOPT_CAINFO_BLOB, easy)
      // A proxy may have a certificate of the same making, or one that the system's authorities vouch for.
      Self.set(authorities, CURLOPT_PROXY_CAINFO_BLOB, easy)
    }
    if let clientCertificate {
      Self.set(clientCertificate, CURLOPT_SSLCERT_BLOB, easy)
      Self.set(clientCertificate, CURLOPT_SSLKEY_BLOB, easy)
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

  /// How long, in seconds, new authorities in the system's file may go unnoticed.
  private static let authoritiesFresh = 600

  private static func set(_ text: String, _ option: CURLoption, _ easy: UnsafeMutableRawPointer) {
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
