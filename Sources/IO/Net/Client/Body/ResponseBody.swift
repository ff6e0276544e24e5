import HTTP
import Loop

/// The body of the response to a transfer (an HTTP request in progress). It is fed by an engine, one of the client's
/// two HTTP implementations (`HTTP1Engine` or `CurlEngine`). It decompresses the body incrementally, enforces the size
/// limit, and collects, streams or discards the bytes. A large collected body is charged to a shared memory budget;
/// `BodyThrottle` pauses downloads while that budget is full.
///
/// Guarded by: the event loop of its client. The methods that receive bytes run inside
/// `ReentrancyGuard.withEngineOnStack`, which defers teardown: if the transfer fails during such a method, it is torn
/// down only after the method has returned.
final class ResponseBody {
  /// The transfer, which owns this body and so outlives it. A checked `unowned` reference would force every transfer
  /// onto the runtime's slow deallocation path.
  private unowned(unsafe) let transfer: HTTPTransfer
  /// How much of the body the caller wants: all of it (`kept`), up to `maxBytes` (`truncated`), a short prefix
  /// (`prefixOnly`), only its size (`counted`) or nothing (`dropped`).
  private let use: HTTPClientRequest.BodyUse
  private let stream: (([UInt8]) -> Void)?
  /// A callback that receives a copy of every chunk, regardless of `use`.
  private let tee: (([UInt8]) -> Void)?
  private let decompresses: Bool
  @exclusivity(unchecked) private var collected: [UInt8] = []
  /// The body's reservation in the memory budget; nil until the body is large enough to be charged.
  @exclusivity(unchecked) private var reservation: BodyReservation?
  /// The size of the body when `reservation` was last updated.
  private var chargedBytes = 0
  @exclusivity(unchecked) private var decoder: ContentDecoder?
  /// Whether the decoder has undelivered output, because the consumer paused or there was too much output to deliver in
  /// one iteration of the event loop.
  private var hasBacklog = false
  private var isPartialContent = false
  /// The number of bytes received, after decompression.
  @exclusivity(unchecked) private(set) var byteCount = 0
  /// Whether the rest of the body is not worth reading. If so, the engine stops reading the response and closes its
  /// connection.
  @exclusivity(unchecked) private(set) var needsNoMoreBytes = false

  /// Creates an empty body for the response of `transfer`.
  ///
  /// - Parameter stream: the callback that receives the chunks if `destination.use` is `.kept`. If it is nil, the
  ///   chunks are collected in memory.
  init(of transfer: HTTPTransfer, destination: consuming BodyDestination, stream: (([UInt8]) -> Void)?) {
    self.transfer = transfer
    self.stream = stream
    tee = destination.tee
    use = destination.tee != nil && destination.use == .dropped ? .counted : destination.use
    decompresses = destination.decompresses || transfer.request.acceptsCompression
  }

  var wantsMore: Bool { transfer.isActive && !needsNoMoreBytes }
  /// Whether the caller wants none of the body or only its start. A connection that breaks in the middle of such a body
  /// loses nothing that the caller needs.
  var isDropped: Bool { use == .dropped || use == .prefixOnly }

  private var maxBytes: Int {
    transfer.request.maxBodyBytes ?? (stream == nil ? ClientLimits.defaultMaxBodyBytes : .max)
  }

  /// Prepares to receive the body once the response head has arrived.
  ///
  /// - Parameters:
  ///   - length: the declared `Content-Length`, if any.
  ///   - isDecoded: whether the engine decompresses the body itself.
  func begin(_ head: borrowing HTTPClientResponse.Head, length: Int?, isDecoded: Bool) {
    guard use != .dropped else {
      // An unwanted body is still read if it is short. That keeps the connection reusable, and costs less than opening
      // a new connection.
      needsNoMoreBytes = length ?? 0 > ClientLimits.maxDrainedBytes
      return
    }
    isPartialContent = head.status == 206
    if decompresses, !isDecoded { chooseDecoder(ResponseCoding(head.headers)) }
    // The `Content-Length` of a 304 response describes a body that is not sent.
    guard let length, use == .kept || use == .truncated, head.status != 304 else { return }
    if use == .kept, decoder == nil, length > maxBytes { return failAsTooLarge() }
    // The server may never send the declared length, so the allocation is capped.
    let expected =
      decoder == nil ? length : min(length, ClientLimits.maxPreallocatedBytes) * ClientLimits.compressionRatio
    if stream == nil { collected.reserveCapacity(min(expected, ClientLimits.maxPreallocatedBytes)) }
  }

  private func chooseDecoder(_ coding: ResponseCoding) {
    switch coding {
    case .identity: break
    case .compressed(let layers): decoder = transfer.client.decoders.acquire(layers)
    case .unsupported:
      // Only `CurlEngine` gets here, because `HTTP1Engine` hands such a response over to libcurl. libcurl decodes a
      // body only if decoding was enabled before the request was sent. It was not, so this body cannot be decoded. The
      // origin is marked so that later requests to it enable libcurl's decoding.
      transfer.hop?.route.target.recordCurlOnlyEncoding(at: transfer.client.loop.now)
      failToDecode("the server used a content encoding that was not requested; the next request accepts it")
    }
  }

  /// Processes the next bytes of the body. Returns whether the engine should continue.
  func append(_ bytes: UnsafeRawBufferPointer) -> Bool {
    guard wantsMore else { return false }
    transfer.recordActivity()
    guard let decoder else { return deliver(bytes) }
    decode { output throws(ContentError) in try decoder.decode(bytes, output) }
    return wantsMore
  }

  /// Delivers more of the decoder's undelivered output. Returns true if none is left.
  func drain() -> Bool {
    guard let decoder, hasBacklog else { return true }
    decode { output throws(ContentError) in try decoder.resume(output) }
    return !hasBacklog
  }

  /// Handles the end of the response. Returns whether the whole body has been delivered. If it has not, the engine must
  /// call this method again later.
  func finish() -> Bool { drain() && endDecoding(atConnectionEnd: false, ignoringPause: false) }

  /// Handles the end of the response for an engine that cannot call `finish()` again later. The rest of the body is
  /// delivered even if the consumer has paused.
  ///
  /// - Parameter atConnectionEnd: whether the body ended because the connection closed.
  func finishNow(atConnectionEnd: Bool = false) {
    while !endDecoding(atConnectionEnd: atConnectionEnd, ignoringPause: true) {}
  }

  /// Returns the decoder to its pool, and removes the transfer from the `BodyThrottle`. Called when the transfer has
  /// ended.
  func close() {
    if let decoder = decoder.take() { transfer.client.decoders.release(decoder) }
    if reservation != nil { transfer.client.throttle?.remove(transfer) }
  }

  func response(_ head: HTTPClientResponse.Head, _ timing: HTTPClientTiming, redirects: Int) -> HTTPClientResponse {
    HTTPClientResponse(
      head: head, body: collected, bodyBytes: byteCount, timing: timing, reservation: reservation,
      redirects: UInt8(clamping: redirects))
  }

  private func endDecoding(atConnectionEnd: Bool, ignoringPause: Bool) -> Bool {
    guard let decoder, wantsMore else { return true }
    decode(ignoringPause: ignoringPause) { output throws(ContentError) in
      do throws(ContentError) { return try decoder.end(atConnectionClose: atConnectionEnd, output) } catch {
        // A 206 response holds only a byte range of the compressed stream, so its truncation is not an error.
        if isPartialContent, error.isTruncated { return true }
        throw error
      }
    }
    return !hasBacklog
  }

  /// Runs one `step` of the decoder and updates `hasBacklog`.
  ///
  /// - Parameter step: a call to the decoder that returns whether all output was delivered. Its argument is the
  ///   callback for the output, which returns false to suspend decoding.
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

  /// Fails the transfer because the body cannot be decoded. If only the start of the body is kept (`prefixOnly`), the
  /// body is cut short instead. That mode is for error responses, whose status matters more than their body.
  private func failToDecode(_ message: String) {
    if use == .prefixOnly { needsNoMoreBytes = true } else { transfer.fail(.protocolError, message) }
  }

  private func deliver(_ bytes: UnsafeRawBufferPointer) -> Bool {
    byteCount += bytes.count
    switch use {
    case .dropped: needsNoMoreBytes = byteCount > ClientLimits.maxDrainedBytes
    case .prefixOnly:
      collected += bytes.prefix(ClientLimits.bodyPrefixBytes - collected.count)
      needsNoMoreBytes = byteCount > ClientLimits.maxDrainedBytes
    case .truncated:
      collect(UnsafeRawBufferPointer(rebasing: bytes.prefix(maxBytes - collected.count)))
      needsNoMoreBytes = byteCount > maxBytes && tee == nil
    case .counted: break
    case .kept where byteCount > maxBytes: failAsTooLarge()
    case .kept: if let stream { stream(Array(bytes)) } else { collect(bytes) }
    }
    if let tee, transfer.isActive { tee(Array(bytes)) }
    return wantsMore
  }

  private func collect(_ bytes: UnsafeRawBufferPointer) {
    collected.append(contentsOf: bytes)
    let size = collected.count
    guard size - chargedBytes >= ClientLimits.budgetStepBytes, let throttle = transfer.client.throttle else { return }
    let growth = size - exchange(&chargedBytes, with: size)
    reservation = reservation ?? BodyReservation(of: throttle.budget)
    reservation?.resize(size)
    throttle.bodyDidGrow(in: transfer, by: growth)
  }

  private func failAsTooLarge() { transfer.fail(.tooLarge, "its body is larger than \(maxBytes) bytes") }
}
