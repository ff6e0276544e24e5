import Clockwork
import Glibc
import HTTP
import Loop

/// An HTTP client's cache of origins and endpoints. An `Origin` holds the state for one host and port, such as its DNS
/// results and connection pools. An `Endpoint` holds the state for one URL prefix, such as `https://host:port`. The
/// table maps each request to its `Route` (its endpoint and its proxy, if any), and evicts unused origins when it is
/// full.
final class OriginTable {
  private var origins: [String: Origin] = [:]
  /// The origins in eviction order, oldest first. A recently used origin gets a second chance (the CLOCK algorithm).
  private var evictionQueue = FIFO<Origin>()
  /// The endpoints by normalized URL prefix. A dictionary lookup is cheaper than parsing the URL.
  private var endpoints: [String: Endpoint] = [:]
  /// The most recently looked-up endpoint. Most requests go to the same endpoint as the previous one.
  private var latestEndpoint: (prefix: [UInt8], endpoint: Endpoint)?
  private var latestProxy: (text: String, proxy: Proxy)?
  private let onEviction: (Origin) -> Void

  init(onEviction: @escaping (Origin) -> Void = { _ in }) { self.onEviction = onEviction }

  var count: Int { origins.count }

  /// Returns the route for `request`. Also normalizes the request's URL, and moves any credentials from the URL into a
  /// header.
  func route(for request: inout HTTPClientRequest) throws(URLParseError) -> Route {
    // Eviction runs before the lookup. If it ran afterward, it could evict the origins of the new route before the
    // caller has retained them.
    if origins.count >= ClientLimits.maxCachedOrigins { evict() }
    let endpoint = if let cached = cachedEndpoint(of: request.url) { cached } else { try parse(&request) }
    guard let text = request.proxy else { return Route(endpoint: endpoint, proxy: nil) }
    return Route(endpoint: endpoint, proxy: try proxy(text))
  }

  func close() {
    while let origin = evictionQueue.popFirst() { origin.close() }
    origins = [:]
    endpoints = [:]
    latestEndpoint = nil
    latestProxy = nil
  }

  private func cachedEndpoint(of url: String) -> Endpoint? {
    if let latestEndpoint, Self.isNormalized(url, after: latestEndpoint.prefix) { return latestEndpoint.endpoint }
    guard let prefix = Self.prefix(of: url), let endpoint = endpoints[prefix] else { return nil }
    latestEndpoint = (Array(prefix.utf8), endpoint)
    return endpoint
  }

  private func parse(_ request: inout HTTPClientRequest) throws(URLParseError) -> Endpoint {
    let url = try WebURL(request.url)
    if url.textWithoutCredentials != request.url { request.setURL(for: url) }
    let prefix = url.parts.serializedOrigin
    if let endpoint = endpoints[prefix] { return endpoint }
    let endpoint = Endpoint(url.parts, prefix: prefix, at: origin(url.parts))
    endpoints[prefix] = endpoint
    endpoint.origin.prefixes.append(prefix)
    return endpoint
  }

  private func proxy(_ text: String) throws(URLParseError) -> Proxy {
    if let latestProxy, latestProxy.text == text { return latestProxy.proxy }
    let url: ProxyURL
    do throws(URLParseError) { url = try ProxyURL(text) } catch {
      throw URLParseError(text: "its proxy cannot be used: \(error.text)")
    }
    let proxy = Proxy(url, at: origin(url.parts))
    latestProxy = (text, proxy)
    return proxy
  }

  private func origin(_ parts: URLParts) -> Origin {
    let name = parts.authority
    if let origin = origins[name] { return origin }
    let origin = Origin(parts, name: name)
    origins[name] = origin
    evictionQueue.append(origin)
    return origin
  }

  /// Evicts unused origins while the table is full, examining at most `maxOriginsPerSweep` of them. That is more than
  /// the two origins that one request can add (its target and its proxy), so the table shrinks again after a burst.
  /// `Origin.sweep` clears an origin's "recently used" mark, and returns true if it was neither marked nor in use.
  private func evict() {
    for _ in 0..<ClientLimits.maxOriginsPerSweep {
      guard origins.count >= ClientLimits.maxCachedOrigins, let origin = evictionQueue.popFirst() else { return }
      guard origin.sweep() else {
        evictionQueue.append(origin)
        continue
      }
      origins[origin.name] = nil
      for prefix in origin.prefixes { endpoints[prefix] = nil }
      if latestEndpoint?.endpoint.origin === origin { latestEndpoint = nil }
      if latestProxy?.proxy.origin === origin { latestProxy = nil }
      origin.close()
      onEviction(origin)
    }
  }

  // MARK: Fast path for normalized URLs

  /// Returns whether `url` consists of `start` followed by nothing but a normalized path and query.
  private static func isNormalized(_ url: String, after start: [UInt8]) -> Bool {
    var url = url
    return url.withUTF8 { url in
      // The buffers of `url` and `start` outlive the call.
      guard url.count >= start.count, memcmp(url.baseAddress!, start, start.count) == 0 else { return false }
      guard url.count > start.count else { return true }
      let next = url[start.count]
      guard next == UInt8(ascii: "/") || next == UInt8(ascii: "?") else { return false }
      return RequestTarget.isNormalized(url, from: start.count)
    }
  }

  /// Returns the scheme and authority of `url`, such as `https://host:port`. Returns nil if they cannot be found, or if
  /// the path and query are not already normalized.
  private static func prefix(of url: String) -> String? {
    var url = url
    return url.withUTF8 { url in
      // The authority starts after `://`, three bytes from the colon.
      guard let colon = url.firstIndex(of: UInt8(ascii: ":")), url.count > colon + 3 else { return nil }
      let end = url[(colon + 3)...].firstIndex { $0 == UInt8(ascii: "/") || $0 == UInt8(ascii: "?") } ?? url.count
      guard end == url.count || RequestTarget.isNormalized(url, from: end) else { return nil }
      return String(decoding: url[..<end], as: UTF8.self)
    }
  }
}
