import HTTP
import Loop

/// The body of one response, from either engine: decompresses it piece by piece, enforces its size limit, and
/// collects, streams or drops it.
///
/// Guarded by: the loop of its client. An engine is on the stack in every call that takes bytes.
final class ResponseBody {
  /// Owns this body, and so outlives it. A checked reference would send every transfer down the slow path of release.
  private unowned(unsafe) let transfer: HTTPTransfer
  private let use: HTTPClientRequest.BodyUse
  private let stream: (([UInt8]) -> Void)?
  private let tee: (([UInt8]) -> Void)?
  private let decompresses: Bool
  @exclusivity(unchecked) private var collected: [UInt8] = []
  /// Nil until the body is large enough to count toward the memory budget.
  @exclusivity(unchecked) private var share: BodyShare?
  private var chargedBytes = 0
  @exclusivity(unchecked) private var decoder: ContentDecoder?
  /// Whether the decoder holds output that was too much for the owner, or for one turn of the loop.
  private var hasBacklog = false
  private var isPartialContent = false
  /// After decompression.
  @exclusivity(unchecked) private(set) var byteCount = 0
  /// The rest is not worth reading, so the response ends here and its connection closes.
  @exclusivity(unchecked) private(set) var isSatisfied = false

  /// - Parameter stream: receives the pieces of a kept body; nil collects them.
  init(of transfer: HTTPTransfer, route: consuming BodyRoute, stream: (([UInt8]) -> Void)?) {
    (self.transfer, self.stream, tee) = (transfer, stream, route.tee)
    use = route.tee != nil && route.use == .dropped ? .counted : route.use
    decompresses = route.decompresses || transfer.request.acceptsCompression
  }

  var wantsMore: Bool { transfer.isActive && !isSatisfied }
  /// If so, a connection that breaks within the body loses nothing.
  var isDropped: Bool { use == .dropped || use == .sampled }

  private var limit: Int { transfer.request.maxBodyBytes ?? (stream == nil ? ClientLimits.collectedBytes : .max) }

  /// - Parameter isDecoded: whether the engine decompresses the body itself.
  func begin(_ head: borrowing HTTPClientResponse.Head, length: Int?, isDecoded: Bool) {
    guard use != .dropped else {
      // Reading a short body is cheaper than a new connection.
      isSatisfied = length ?? 0 > ClientLimits.drainedBytes
      return
    }
    isPartialContent = head.status == 206
    if decompresses, !isDecoded { chooseDecoder(AnswerCoding(head.headers)) }
    // A 304 announces the length of a body that it does not send.
    guard let length, use == .kept || use == .truncated, head.status != 304 else { return }
    if use == .kept, decoder == nil, length > limit { return failAsTooLarge() }
    // The announcement alone is worth only a bounded allocation.
    let expected = decoder == nil ? length : min(length, ClientLimits.reservedBytes) * ClientLimits.compressionRatio
    if stream == nil { collected.reserveCapacity(min(expected, ClientLimits.reservedBytes)) }
  }

  private func chooseDecoder(_ coding: AnswerCoding) {
    switch coding {
    case .plain: break
    case .packed(let layers): decoder = transfer.client.decoders.take(layers)
    case .foreign:
      // Only libcurl gets here: it has to know beforehand, whereas the HTTP/1.1 engine relays such a response.
      transfer.hop?.route.target.recordForeignEncoding(at: transfer.client.loop.now)
      failToDecode("the server used a content encoding that was not requested; the next request accepts it")
    }
  }

  /// - Returns: whether the engine should continue.
  func append(_ bytes: UnsafeRawBufferPointer) -> Bool {
    guard wantsMore else { return false }
    transfer.recordActivity()
    guard let decoder else { return deliver(bytes) }
    decode { output throws(ContentError) in try decoder.decode(bytes, output) }
    return wantsMore
  }

  /// Delivers more of the decoder's backlog. Returns whether none is left.
  func drain() -> Bool {
    guard let decoder, hasBacklog else { return true }
    decode { output throws(ContentError) in try decoder.goOn(output) }
    return !hasBacklog
  }

  /// The response has ended. Returns whether the whole body is delivered; if not, call it again.
  func finish() -> Bool { drain() && endDecoding(atConnectionEnd: false, ignoringPause: false) }

  /// The same for an engine that cannot come back: the owner gets the rest even if it has paused.
  func finishNow(atConnectionEnd: Bool = false) {
    while !endDecoding(atConnectionEnd: atConnectionEnd, ignoringPause: true) {}
  }

  /// The transfer has ended.
  func close() {
    if let decoder = decoder.take() { transfer.client.decoders.giveBack(decoder) }
    if share != nil { transfer.client.throttle?.remove(transfer) }
  }

  func response(_ head: HTTPClientResponse.Head, _ timing: HTTPClientTiming, redirects: Int) -> HTTPClientResponse {
    HTTPClientResponse(
      head: head, body: collected, bodyBytes: byteCount, timing: timing, share: share,
      redirects: UInt8(clamping: redirects))
  }

  private func endDecoding(atConnectionEnd: Bool, ignoringPause: Bool) -> Bool {
    guard let decoder, wantsMore else { return true }
    decode(ignoringPause: ignoringPause) { output throws(ContentError) in
      do throws(ContentError) { return try decoder.end(withConnection: atConnectionEnd, output) } catch {
        // A range of a compressed stream is incomplete by design.
        if isPartialContent, error.isCutOff { return true }
        throw error
      }
    }
    return !hasBacklog
  }

  private func decode(
    ignoringPause: Bool = false, _ step: ((UnsafeRawBufferPointer) -> Bool) throws(ContentError) -> Bool
  ) {
    do throws(ContentError) {
      hasBacklog = try !step { deliver($0) && (ignoringPause || !transfer.isPaused) } && wantsMore
    } catch {
      hasBacklog = false
      failToDecode("\(error)")
    }
  }

  /// The status of an error matters more than its text.
  private func failToDecode(_ cause: String) {
    if use == .sampled { isSatisfied = true } else { transfer.fail(.protocolError, cause) }
  }

  private func deliver(_ bytes: UnsafeRawBufferPointer) -> Bool {
    byteCount += bytes.count
    switch use {
    case .dropped: isSatisfied = byteCount > ClientLimits.drainedBytes
    case .sampled:
      collected += bytes.prefix(ClientLimits.sampledBytes - collected.count)
      isSatisfied = byteCount > ClientLimits.drainedBytes
    case .truncated:
      collect(UnsafeRawBufferPointer(rebasing: bytes.prefix(limit - collected.count)))
      isSatisfied = byteCount > limit && tee == nil
    case .counted: break
    case .kept where byteCount > limit: failAsTooLarge()
    case .kept: if let stream { stream(Array(bytes)) } else { collect(bytes) }
    }
    if let tee, transfer.isActive { tee(Array(bytes)) }
    return wantsMore
  }

  private func collect(_ bytes: UnsafeRawBufferPointer) {
    collected.append(contentsOf: bytes)
    let size = collected.count
    guard size - chargedBytes >= ClientLimits.chargedBytes, let throttle = transfer.client.throttle else { return }
    let growth = size - exchange(&chargedBytes, with: size)
    share = share ?? BodyShare(of: throttle.budget)
    share?.hold(size)
    throttle.bodyDidGrow(in: transfer, by: growth)
  }

  private func failAsTooLarge() { transfer.fail(.tooLarge, "its body is larger than \(limit) bytes") }
}
