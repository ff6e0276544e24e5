import HTTP

/// The destination of one HTTP request, and the proxy that it goes through, if any.
///
/// An `Origin` is the client's state for one host and port, such as its DNS addresses and connection pools. The
/// client's `OriginTable` caches the origins and the `Endpoint`s (defined below), and builds the route for each
/// request.
struct Route: CustomStringConvertible {
  let endpoint: Endpoint
  let proxy: Proxy?

  /// The origin (host and port) in the request's URL. The per-host limit on concurrent requests applies to this origin,
  /// even if a proxy is used.
  var target: Origin { endpoint.origin }
  /// The origin that the client resolves and connects to: the proxy if there is one, otherwise the target.
  var dialed: Origin { proxy?.origin ?? endpoint.origin }
  /// Whether the request is HTTPS and uses a proxy. The proxy then relays encrypted bytes through a tunnel, instead of
  /// forwarding the request.
  var isTunneled: Bool { proxy != nil && endpoint.isTLS }

  var description: String { proxy.map { "\(target.name) through the proxy \($0.origin.name)" } ?? target.name }

  /// Returns what cookies are matched against for a request to `url`: the URL, the target host, and whether TLS is
  /// used.
  func cookieOrigin(_ url: String) -> CookieOrigin { CookieOrigin(url: url, host: target.host, isTLS: endpoint.isTLS) }

  /// Prevents the route's origins from being evicted from the `OriginTable` until `release` is called.
  func retain() {
    target.retain()
    proxy?.origin.retain()
  }

  func release() {
    target.release()
    proxy?.origin.release()
  }
}

/// A normalized URL prefix, such as `https://host:port`, and the cached data that all requests to it share.
final class Endpoint {
  let origin: Origin
  let isTLS: Bool
  let prefix: String
  /// The serialized `Host` header line.
  let hostLine: [UInt8]
  /// The cached end of the request head: all bytes after the request target (path and query). It applies only to
  /// requests without custom headers or a body. `compressed` is for requests that accept compression, and `identity` is
  /// for those that do not. `HTTP1RequestHead` builds each on first use.
  @exclusivity(unchecked) var cachedHeadSuffixes: (compressed: [UInt8]?, identity: [UInt8]?)

  init(_ parts: URLParts, prefix: String, at origin: Origin) {
    self.origin = origin
    self.prefix = prefix
    isTLS = parts.scheme == "https"
    hostLine = Array("Host: \(parts.hostHeader)\r\n".utf8)
  }
}

/// A proxy server: its parsed URL and its origin.
final class Proxy {
  let url: ProxyURL
  let origin: Origin

  init(_ url: ProxyURL, at origin: Origin) {
    self.url = url
    self.origin = origin
  }

  /// Whether the proxy URL has the scheme `http`. The client's built-in HTTP/1.1 implementation supports only such
  /// proxies; SOCKS and HTTPS proxies require libcurl.
  var isPlainHTTP: Bool { url.parts.scheme == "http" }

  /// Returns the `Proxy-Authorization` value to send, or nil if there are no credentials. That header in the request's
  /// `headers` takes precedence over the credentials in the proxy URL.
  func authorization(for headers: HTTPHeaders) -> [UInt8]? {
    headers.firstValue("proxy-authorization").map { Array($0) } ?? url.authorization.map { Array($0.utf8) }
  }
}
