internal import Fetch
internal import HTTP
internal import Net

extension HTTPClientResponse {
  /// These describe the stored body, whatever a 304 says.
  private static let bodyHeaders = ["content-length", "content-type", "content-encoding", "transfer-encoding"]

  init(_ stored: CachedResponse, to request: FetchRequest, body: [UInt8]) {
    let url = stored.finalURL ?? request.url
    self.init(Head(status: stored.status, url: url, httpVersion: stored.httpVersion, headers: stored.headers))
    self.body = body
    bodyBytes = stored.bodyBytes
    redirects = stored.finalURL == nil ? 0 : 1
  }

  /// Applies the 304 that has confirmed it (RFC 9111, section 3.2).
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

  /// Drops the part of the body that this use does not keep.
  mutating func keepBody(for use: HTTPClientRequest.BodyUse, limit: Int) {
    let kept =
      switch use {
      case .kept, .truncated: limit
      case .prefixOnly: ClientLimits.bodyPrefixBytes
      case .counted, .dropped: 0
      }
    if body.count > kept { body = Array(body.prefix(kept)) }
  }
}
