/// An incremental parser of the HTTP/1.1 responses on one connection. The input may be split at any byte. Pass each
/// buffer to `next`, starting at offset 0, until it returns nil.
///
/// Set `requestMethod` before each response begins, because the method determines whether the response has a body. All
/// errors have status 502.
///
/// The parser tolerates the same kinds of malformed response as browsers do. If it had to repair a malformed header
/// line, or the body's length is ambiguous, the connection is not safe to reuse. `HTTPResponseHead.keepsAlive` is then
/// false, and no further response is parsed.
package struct HTTPResponseParser: Sendable {
  package enum Event: Sendable {
    /// An interim (1xx) response, after which another response follows. The exception is 101 (Switching Protocols),
    /// which is final and is reported as `.head`.
    case informational(HTTPResponseHead)
    case head(HTTPResponseHead)
    /// The range of the input that holds the next body bytes.
    case body(Range<Int>)
    case end(trailers: HTTPHeaders)
  }

  private enum State: Sendable {
    case statusLine
    case fields(StatusLine)
    case body(BodyReader, keepsAlive: Bool)
    case closed
    case failed(HTTPError)
  }

  private var state = State.statusLine
  private var context: BodyReader.ParsingContext
  /// The number of CR and LF bytes skipped before the next status line.
  private var emptyLineBytes = 0
  /// The method of the request that the next response belongs to.
  package var requestMethod = "GET"

  package init(limits: HTTPLimits = .standard) {
    context = BodyReader.ParsingContext(limits: limits, isLenient: true)
  }

  /// Whether no response is in progress. It is also true if `isClosed` is.
  package var isIdle: Bool {
    switch state {
    case .statusLine: context.lines.pendingByteCount == 0
    case .closed: true
    default: false
    }
  }

  /// Whether no further response can follow on this connection, for example after `Connection: close` or a body that
  /// ends at EOF. All further input is discarded.
  package var isClosed: Bool { if case .closed = state { true } else { false } }

  /// The raw bytes received so far of an incomplete or malformed head (the status line and header fields).
  package var unfinishedHead: [UInt8] { context.lines.bytes }

  /// Returns the next event, or nil if the input is exhausted and more is needed.
  package mutating func next(in span: Span<UInt8>, at offset: inout Int) throws(HTTPError) -> Event? {
    do {
      return try step(span, &offset)
    } catch {
      throw fail(error.reason)
    }
  }

  /// Handles EOF from the peer. Returns `.end` if EOF completes the current body, or nil if no response is in progress.
  /// Throws if the response is truncated or an earlier call threw.
  package mutating func endOfInput() throws(HTTPError) -> Event? {
    if case .body(let reader, _) = state, reader.isCompleteAtEOF {
      state = .closed
      return .end(trailers: HTTPHeaders())
    }
    if case .failed(let error) = state { throw error }
    if isIdle { return nil }
    throw fail("the connection ended in the middle of the response")
  }

  private mutating func fail(_ reason: String) -> HTTPError {
    let error = HTTPError(status: 502, reason: reason)
    state = .failed(error)
    return error
  }

  private mutating func step(_ span: Span<UInt8>, _ offset: inout Int) throws(HTTPError) -> Event? {
    if case .statusLine = state { try readStatusLine(span, &offset) }
    switch state {
    case .statusLine: return nil
    case .fields(let line):
      guard try context.fieldParser.read(&context.lines, span, &offset, within: context.limits.headerSection) else {
        return nil
      }
      let isRepaired = context.fieldParser.isRepaired
      return try begin(
        try line.head(
          context.fieldParser.takeHeaders(&context.lines), requestMethod: requestMethod, isRepaired: isRepaired))
    case .body(var reader, let keepsAlive):
      let step = try reader.next(span, &offset, with: &context)
      if case .end(let trailers) = step {
        state = keepsAlive ? .statusLine : .closed
        return .end(trailers: trailers)
      }
      state = .body(reader, keepsAlive: keepsAlive)
      if case .bytes(let range) = step { return .body(range) }
      return nil
    case .closed:
      offset = span.count
      return nil
    case .failed(let error): throw error
    }
  }

  private mutating func begin(_ head: HTTPResponseHead) throws(HTTPError) -> Event {
    if head.status < 200, head.status != 101 {
      state = .statusLine
      return .informational(head)
    }
    state = .body(try BodyReader(head.framing, limits: context.limits), keepsAlive: head.keepsAlive)
    return .head(head)
  }

  private mutating func readStatusLine(_ span: Span<UInt8>, _ offset: inout Int) throws(HTTPError) {
    if context.lines.pendingByteCount == 0 { try skipEmptyLines(span, &offset) }
    guard offset < span.count else { return }
    switch context.lines.next(span, &offset, maxLength: context.limits.maxStartLineBytes) {
    case .needsMore: break
    case .tooLong: throw .malformed("the status line is longer than \(context.limits.maxStartLineBytes) bytes")
    case .complete(let line, _): state = .fields(try StatusLine(context.lines.bytes.span, line))
    }
  }

  /// Skips the CR and LF bytes that some servers send before a status line. Throws if there are too many, or if the
  /// next byte cannot start a status line.
  private mutating func skipEmptyLines(_ span: Span<UInt8>, _ offset: inout Int) throws(HTTPError) {
    while offset < span.count, span[offset] == Octet.lineFeed || span[offset] == Octet.carriageReturn {
      emptyLineBytes += 1
      guard emptyLineBytes <= 2 * context.limits.maxEmptyLines else {
        throw .malformed("there are only empty lines, and no response")
      }
      offset += 1
    }
    guard offset < span.count else { return }
    emptyLineBytes = 0
    // A status line starts with "HTTP/" or, from a SHOUTcast server, "ICY".
    guard span[offset] == UInt8(ascii: "H") || span[offset] == UInt8(ascii: "I") else {
      throw .malformed("the response does not start with HTTP/")
    }
  }
}
