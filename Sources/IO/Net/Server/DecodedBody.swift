package import HTTP
import Loop

/// A reader that decodes a request body's `Content-Encoding` and delivers the result in chunks of bounded size. A
/// request handler wraps it around an `HTTPExchange` (one request and its response) to accept, for example, a gzipped
/// upload.
///
/// Gzip input can expand a thousandfold. Each iteration of the event loop therefore decodes only part of the received
/// data. Reading from the client resumes only after all received data has been decoded and delivered.
///
/// Guarded by: the event loop's thread, which `HTTPExchange` asserts. The exchange's body callback keeps this object
/// alive.
package final class DecodedBody: @unchecked Sendable {
  private enum State {
    /// Waiting for more data from the client.
    case waiting
    /// Decoding the received bytes, starting at the given offset.
    case decoding([UInt8], offset: Int)
    case finished
  }

  /// The maximum number of compressed bytes decoded per iteration of the event loop. Limiting only the output would not
  /// be enough, because a deflate block that produces no output still costs CPU time.
  private static let maxInputBytesPerIteration = 8 << 10

  private let exchange: HTTPExchange
  private let coding: ContentCoding
  private lazy var reader = GzipReader()
  private var state = State.waiting {
    // `handler` may capture this object. That retain cycle would leak the whole collected body, so `handler` is
    // released when the body is finished.
    didSet { if case .finished = state { handler = { _ in } } }
  }
  private var isPaused = false
  private var isDecodeScheduled = false
  private var handler: (HTTPExchange.BodyEvent) -> Void = { _ in }

  package init(_ exchange: HTTPExchange, _ coding: ContentCoding) {
    self.exchange = exchange
    self.coding = coding
  }

  /// Streams the decoded body to `handler` as it arrives. Call it at most once. The last event is `end` or `failed`.
  package func read(_ handler: @escaping (HTTPExchange.BodyEvent) -> Void) {
    guard coding == .gzip else { return exchange.readBody(handler) }
    self.handler = handler
    exchange.readBody { [self] in handleBodyEvent($0) }
  }

  /// Stops delivering the body until `resume()` is called. This applies backpressure to the client.
  package func pause() {
    isPaused = true
    exchange.pauseBody()
  }

  package func resume() {
    guard isPaused else { return }
    isPaused = false
    // Decoding continues in a later event loop job, because `resume()` may be called from inside the handler, which
    // must not be reentered while it processes a chunk.
    if case .decoding = state { scheduleDecode() } else { exchange.resumeBody() }
  }

  /// Buffers the whole body. Fails with 413 as soon as the decoded size is known to exceed `limit` bytes. The buffer is
  /// charged to the server's memory budget (`setBufferedBytes`), and exceeding that budget fails with 503.
  package func collect(upTo limit: Int, _ completion: @escaping (Result<[UInt8], HTTPError>) -> Void) {
    let tooLarge = HTTPError(status: 413, reason: "The body is larger than \(limit) bytes.")
    if coding == .identity, case .length(let length) = exchange.request.framing, length > limit {
      return completion(.failure(tooLarge))
    }
    var collected: [UInt8] = []
    var isFinished = false
    func end(_ result: Result<[UInt8], HTTPError>) {
      isFinished = true
      state = .finished
      try? exchange.setBufferedBytes(0)
      completion(result)
    }
    read { [exchange] event in
      guard !isFinished else { return }
      switch event {
      case .chunk(let bytes):
        do throws(HTTPError) { try exchange.setBufferedBytes(collected.count + bytes.count) } catch {
          return end(.failure(error))
        }
        // Growing the buffer incrementally would copy it repeatedly, so capacity for the full `Content-Length` is
        // allocated at once. That happens only after 1 MiB has arrived, so that a client cannot make the server
        // allocate memory merely by declaring a large length.
        if collected.count <= 1 << 20, collected.count + bytes.count > 1 << 20,
          case .length(let length) = exchange.request.framing, self.coding == .identity
        {
          collected.reserveCapacity(length)
        }
        collected += bytes
        if collected.count > limit { end(.failure(tooLarge)) }
      case .end: end(.success(collected))
      case .failed(let error): end(.failure(error))
      }
    }
  }

  // MARK: Gzip

  private func handleBodyEvent(_ event: HTTPExchange.BodyEvent) {
    if case .finished = state { return }
    switch event {
    case .chunk(let bytes):
      exchange.pauseBody()
      state = .decoding(bytes, offset: 0)
      decode()
    case .end:
      do throws(GzipError) { try reader.end() } catch { return fail(Self.invalidGzipError(error)) }
      end(.end)
    case .failed(let error): fail(error)
    }
  }

  private func fail(_ error: HTTPError) { end(.failed(error)) }

  private func end(_ event: HTTPExchange.BodyEvent) {
    let handler = handler
    state = .finished
    handler(event)
  }

  private static func invalidGzipError(_ error: GzipError) -> HTTPError {
    HTTPError(
      status: 400,
      reason: "Content-Encoding is gzip, but the body is not valid gzip: \(error). Send the complete gzip data, "
        + "or send it uncompressed without Content-Encoding.")
  }

  private func scheduleDecode() {
    guard !isDecodeScheduled else { return }
    isDecodeScheduled = true
    exchange.loop.execute { [self] in
      isDecodeScheduled = false
      decode()
    }
  }

  private func decode() {
    guard !isPaused, !exchange.isFinishedByHandler, case .decoding(let input, var offset) = state else { return }
    let part = input.span.extracting(..<min(input.count, offset + Self.maxInputBytesPerIteration))
    let decoded: [UInt8]?
    do throws(GzipError) { decoded = try reader.next(in: part, at: &offset) } catch {
      return fail(Self.invalidGzipError(error))
    }
    if decoded == nil, offset == input.count {
      state = .waiting
      return exchange.resumeBody()
    }
    state = .decoding(input, offset: offset)
    scheduleDecode()
    if let decoded { handler(.chunk(decoded)) }
  }
}
