internal import Crawl
internal import Digests
internal import Fetch
internal import HTTP
internal import Net

/// A sink that can also take a response from the cache, which has no transfer.
protocol ReplaySink: BodySink {
  /// How much of this response's body it keeps in memory.
  func use(of head: HTTPClientResponse.Head) -> HTTPClientRequest.BodyUse
  /// - Parameter isWhole: whether the response has all of its body.
  /// - Returns: false if it needs the body from the server.
  func replay(_ response: HTTPClientResponse, isWhole: Bool) async throws -> Bool
}

/// Routes a body as another sink does, and also keeps it for the cache if it is text or small.
///
/// Guarded by: the loop's thread.
final class RecordingSink: BodySink {
  /// A larger binary file is downloaded only if the task wants it, and only its hash is stored.
  private static let binaryBytes = 1 << 20
  private static let textSubtypes = ["json", "javascript"]

  /// The use that the wrapped sink has chosen.
  private(set) var wantedUse = HTTPClientRequest.BodyUse.prefixOnly
  private let sink: any BodySink
  private let readsBody: Bool
  private let decompressesAll: Bool
  private var use = HTTPClientRequest.BodyUse.prefixOnly
  /// The bytes keep their `Content-Encoding`, which a replay would not remove.
  private var isCompressed = false
  /// Set for a body that is read to its end, but may not fit in memory.
  private var digest: Digest?

  init(_ sink: any BodySink, _ request: HTTPClientRequest, readsBody: Bool) {
    self.sink = sink
    self.readsBody = readsBody
    decompressesAll = request.headers.acceptCompression
  }

  func bodyDestination(_ head: HTTPClientResponse.Head, of transfer: HTTPTransfer) -> BodyDestination {
    guard head.status != 304 else { return BodyDestination(.dropped) }
    var route = sink.bodyDestination(head, of: transfer)
    wantedUse = route.use
    isCompressed = ResponseCoding(head.headers) != .identity && !route.decompresses && !decompressesAll
    digest = nil
    if head.status / 100 == 2, readsBody {
      if route.use == .counted || route.tee != nil { hash(&route) }
      if route.use != .kept, !isCompressed, Self.isWorthKeeping(head, isRead: digest != nil) { route.use = .truncated }
    }
    use = route.use
    return route
  }

  private func hash(_ route: inout BodyDestination) {
    let (digest, tee) = (Digest(), route.tee)
    self.digest = digest
    route.tee = {
      digest.update($0[...])
      tee?($0)
    }
  }

  /// - Parameter isRead: the task downloads the body anyway.
  private static func isWorthKeeping(_ head: HTTPClientResponse.Head, isRead: Bool) -> Bool {
    let type = head.mediaType ?? ""
    let isDocument = head.isPage || type == "application/json" || type.hasSuffix("xml")
    let isText = isDocument || type.hasPrefix("text/") || textSubtypes.contains(where: type.hasSuffix)
    // Other text without a length may be a stream, such as a log, which never ends.
    guard let length = RemoteVersion(head.headers, isPartial: false).length else {
      return isDocument || isText && isRead
    }
    return length <= (isText ? CrawlLimits.pageBytes : binaryBytes)
  }

  /// Call it once, after the response.
  func finishDigest() -> String? { digest.take()?.finish() }

  func hasWholeBody(_ response: HTTPClientResponse) -> Bool {
    (use == .kept || use == .truncated) && response.body.count == response.bodyBytes
  }

  /// The start of a body is worth storing only if the task reads it.
  func storedBody(of response: HTTPClientResponse) -> [UInt8] {
    let isRead = wantedUse != .counted && wantedUse != .dropped
    return !isCompressed && (isRead || hasWholeBody(response)) ? response.body : []
  }
}
