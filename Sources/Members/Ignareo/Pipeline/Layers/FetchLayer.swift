internal import HTTP
internal import Net

/// One concern of a request. A layer passes the request on to the next one, and may send others around it.
protocol FetchLayer {
  /// - Returns: a response of any status.
  func send(_ request: inout HTTPClientRequest, into sink: any BodySink) async throws -> HTTPClientResponse
}

extension HTTPClientRequest {
  private static let headersOfOneRequest = [
    "content-type", "content-encoding", "expect", "idempotency-key", "range", "if-range", "if-match", "if-none-match",
    "if-modified-since", "if-unmodified-since",
  ]

  /// A GET with this request's credentials and connection settings, for a layer's own use.
  ///
  /// - Parameter url: must be within the `CredentialScope` of the request.
  func sideRequest(for url: String) -> HTTPClientRequest {
    var side = self
    (side.method, side.url, side.body) = ("GET", url, .none)
    (side.objectionToGet, side.isError) = (nil, nil)
    for name in Self.headersOfOneRequest { side.headers.remove(name) }
    if exchange(&side.hasAutomaticReferrer, with: false) { side.headers.remove(Referrer.field) }
    return side
  }
}
