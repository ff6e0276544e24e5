internal import Crawl
internal import Digests
internal import Fetch
internal import HTTP
internal import Net

/// A body sink that can also accept a response from the cache, for which there is no network transfer.
protocol ReplaySink: BodySink {
  /// Returns how much of this response's body the sink keeps in memory.
  func use(of head: HTTPClientResponse.Head) -> HTTPClientRequest.BodyUse
  /// Passes a cached response to the sink.
  ///
  /// - Parameter isWhole: whether the response includes its entire body.
  /// - Returns: false if the sink needs the body from the server.
  func replay(_ response: HTTPClientResponse, isWhole: Bool) async throws -> Bool
}

/// Wraps another body sink. Sends the response body where that sink chooses, and also keeps the body for the response
/// cache if it is text or small.
///
/// Guarded by: the event loop's thread.
final class RecordingSink: BodySink {
  /// The maximum size of a binary body to cache. A larger one is downloaded only if the task needs it, and only its
  /// hash is stored.
  private static let maxBinaryBytes = 1 << 20
  private static let textSubtypes = ["json", "javascript"]

  /// How much of the body the wrapped sink wants: all of it (`kept`), up to a size limit (`truncated`), its first bytes
  /// (`prefixOnly`), only its size (`counted`), or nothing (`dropped`).
  private(set) var wantedUse = HTTPClientRequest.BodyUse.prefixOnly
  private let sink: any BodySink
  /// Whether the task needs the content, as opposed to only the status. If false, no more of the body is read than the
  /// wrapped sink needs.
  private let readsBody: Bool
  /// Whether the HTTP client decompresses the body regardless of its destination.
  private let decompressesAll: Bool
  /// How the body is actually handled, which may keep more of it than `wantedUse`.
  private var use = HTTPClientRequest.BodyUse.prefixOnly
  /// Whether the bytes are still compressed with their `Content-Encoding`. Such a body is not cached, because a replay
  /// would not decompress it.
  private var isCompressed = false
  /// Hashes a body that is read to its end but may not fit in memory.
  private var digest: Digest?

  init(_ sink: any BodySink, _ request: HTTPClientRequest, readsBody: Bool) {
    self.sink = sink
    self.readsBody = readsBody
    decompressesAll = request.headers.acceptCompression
  }

  func bodyDestination(_ head: HTTPClientResponse.Head, of transfer: HTTPTransfer) -> BodyDestination {
    guard head.status != 304 else { return BodyDestination(.dropped) }
    var destination = sink.bodyDestination(head, of: transfer)
    wantedUse = destination.use
    isCompressed = ResponseCoding(head.headers) != .identity && !destination.decompresses && !decompressesAll
    digest = nil
    if head.status / 100 == 2, readsBody {
      // A body that is only counted, or is streamed to a `tee` callback, is not in memory later, so it is hashed now.
      if destination.use == .counted || destination.tee != nil { hash(&destination) }
      // Keeps the body in memory for the cache, without failing the request if it exceeds the size limit.
      if destination.use != .kept, !isCompressed, Self.isWorthCaching(head, isRead: digest != nil) {
        destination.use = .truncated
      }
    }
    use = destination.use
    return destination
  }

  /// Adds a tee that hashes the body as it streams past.
  private func hash(_ destination: inout BodyDestination) {
    let digest = Digest()
    let tee = destination.tee
    self.digest = digest
    destination.tee = {
      digest.update($0[...])
      tee?($0)
    }
  }

  /// - Parameter isRead: whether the task downloads the body anyway.
  private static func isWorthCaching(_ head: HTTPClientResponse.Head, isRead: Bool) -> Bool {
    let type = head.mediaType ?? ""
    let isDocument = head.isPage || type == "application/json" || type.hasSuffix("xml")
    let isText = isDocument || type.hasPrefix("text/") || textSubtypes.contains(where: type.hasSuffix)
    // Without a length, text other than a document may be an endless stream, such as a log.
    guard let length = RemoteVersion(head.headers, isPartial: false).length else {
      return isDocument || isText && isRead
    }
    return length <= (isText ? CrawlLimits.pageBytes : maxBinaryBytes)
  }

  /// Returns the body's hash, if one was computed. Call this once, after the response is complete.
  func finishDigest() -> String? { digest.take()?.finish() }

  func hasWholeBody(_ response: HTTPClientResponse) -> Bool {
    (use == .kept || use == .truncated) && response.body.count == response.bodyBytes
  }

  /// Returns the body to cache. A partial body is cached only if the task reads it.
  func storedBody(of response: HTTPClientResponse) -> [UInt8] {
    let isRead = wantedUse != .counted && wantedUse != .dropped
    return !isCompressed && (isRead || hasWholeBody(response)) ? response.body : []
  }
}
