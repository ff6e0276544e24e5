internal import Fetch
internal import HTTP
internal import Net

/// Conversions that let a response from the response cache be used like one from the network.
extension HTTPClientResponse {
  /// The headers that describe the stored body. A 304 must not update them.
  private static let bodyHeaders = ["content-length", "content-type", "content-encoding", "transfer-encoding"]

  init(_ stored: CachedResponse, to request: FetchRequest, body: [UInt8]) {
    let url = stored.finalURL ?? request.url
    self.init(Head(status: stored.status, url: url, httpVersion: stored.httpVersion, headers: stored.headers))
    self.body = body
    bodyBytes = stored.bodyBytes
    redirects = stored.finalURL == nil ? 0 : 1
  }

  /// Updates a cached response with the 304 that confirmed it (RFC 9111, section 3.2).
  mutating func update(by confirmation: HTTPClientResponse) {
    var fresh = confirmation.headers
    for name in Self.bodyHeaders { fresh.remove(name) }
    for (name, _) in fresh.all { head.headers.remove(name) }
    fresh.forEach { head.headers.add(String(decoding: $0, as: UTF8.self), bytes: $1) }
    head.url = confirmation.url
    head.httpVersion = confirmation.httpVersion
    timing = confirmation.timing
    redirects = confirmation.redirects
  }

  /// Truncates the body to the part that `use` keeps in memory.
  mutating func truncateBody(for use: HTTPClientRequest.BodyUse, limit: Int) {
    let maxBytes =
      switch use {
      case .kept, .truncated: limit
      case .prefixOnly: ClientLimits.bodyPrefixBytes
      case .counted, .dropped: 0
      }
    if body.count > maxBytes { body = Array(body.prefix(maxBytes)) }
  }
}
