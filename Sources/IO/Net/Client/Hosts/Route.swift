import HTTP

/// Where a hop goes, and through which proxy.
struct Route: CustomStringConvertible {
  let endpoint: Endpoint
  let proxy: Proxy?

  /// Slots and limits are those of the target, with or without a proxy.
  var target: Origin { endpoint.origin }
  /// The origin that is resolved and connected to.
  var dialled: Origin { proxy?.origin ?? endpoint.origin }
  /// Whether the proxy relays bytes (`CONNECT`) instead of forwarding the request.
  var isTunnelled: Bool { proxy != nil && endpoint.isTLS }

  var description: String { proxy.map { "\(target.name) through the proxy \($0.origin.name)" } ?? target.name }

  func cookiePlace(_ url: String) -> CookiePlace { CookiePlace(url: url, host: target.host, isTLS: endpoint.isTLS) }

  /// Keeps its origins in their table until `release`.
  func retain() {
    target.retain()
    proxy?.origin.retain()
  }

  func release() {
    target.release()
    proxy?.origin.release()
  }
}

/// A normalized URL prefix, `https://host:port`, with what all requests to it have in common.
final class Endpoint {
  let origin: Origin
  let isTLS: Bool
  let prefix: String
  /// The `Host` line.
  let hostLine: [UInt8]
  /// The bytes after the request target, for requests without headers or a body. Built at first use.
  @exclusivity(unchecked) var plainTails: (compressed: [UInt8]?, identity: [UInt8]?)

  init(_ parts: URLParts, prefix: String, at origin: Origin) {
    (self.origin, self.prefix, isTLS) = (origin, prefix, parts.scheme == "https")
    hostLine = Array("Host: \(parts.hostField)\r\n".utf8)
  }
}

final class Proxy {
  let url: ProxyURL
  let origin: Origin

  init(_ url: ProxyURL, at origin: Origin) { (self.url, self.origin) = (url, origin) }

  /// SOCKS and TLS to the proxy itself need libcurl.
  var isPlainHTTP: Bool { url.parts.scheme == "http" }

  /// The value of `Proxy-Authorization`. A request's own header overrides the credentials in the URL.
  func authorization(for headers: HTTPHeaders) -> [UInt8]? {
    headers.firstValue("proxy-authorization").map { Array($0) } ?? url.authorization.map { Array($0.utf8) }
  }
}
