/// An incremental parser of the HTTP/1.1 requests on one connection. The input may be split at any byte.
///
///     var offset = 0
///     while let event = try parser.next(in: received.span, at: &offset) { … }
///     // All of `received` has been consumed. The next buffer starts at offset 0 again.
///
/// Pass each buffer, starting at offset 0, until `next` returns nil. The parser copies an incomplete head (the request
/// line and header fields), so the caller need not retain the buffer. How the input is split affects only the `.body`
/// events, since each one refers to a single buffer.
///
/// After an error, every call throws that same error. After a request that closes the connection
/// (`HTTPRequestHead.keepsAlive` is false), the parser discards all further input and returns nil. After `.end`, the
/// offset points to the first byte after the request: the start of the next request or of an upgraded protocol.
package struct HTTPRequestParser: Sendable {
  package enum Event: Sendable {
    case head(HTTPRequestHead)
    /// The range of the input that holds the next body bytes.
    case body(Range<Int>)
    /// The request is complete. `trailers` holds the trailer fields of a chunked body. Do not merge them into the
    /// header fields, which RFC 9110, section 6.5.1, forbids in general.
    case end(trailers: HTTPHeaders)
  }

  private enum State: Sendable {
    case requestLine
    case fields(RequestLine)
    case body(BodyReader, keepsAlive: Bool)
    case closed
    case failed(HTTPError)
  }

  private var state = State.requestLine
  private var context: BodyReader.ParsingContext
  /// The number of empty lines skipped so far while waiting for a request line.
  private var emptyLineCount = 0

  package init(limits: HTTPLimits = .standard) {
    context = BodyReader.ParsingContext(limits: limits, isLenient: false)
  }

  /// Whether no request is in progress, so that the connection can be closed without a response. It is also true after
  /// a request that closes the connection.
  package var isIdle: Bool {
    switch state {
    case .requestLine: context.lines.pendingByteCount == 0
    case .closed: true
    default: false
    }
  }

  /// Returns the next event, or nil if the input is exhausted and more is needed.
  package mutating func next(in span: Span<UInt8>, at offset: inout Int) throws(HTTPError) -> Event? {
    do {
      return try step(span, &offset)
    } catch {
      state = .failed(error)
      throw error
    }
  }

  private mutating func step(_ span: Span<UInt8>, _ offset: inout Int) throws(HTTPError) -> Event? {
    if case .requestLine = state { try readRequestLine(span, &offset) }
    switch state {
    case .requestLine: return nil
    case .fields(let line):
      guard try context.fieldParser.read(&context.lines, span, &offset, within: context.limits.headerSection) else {
        return nil
      }
      let head = try RequestHeadRules.head(line, context.fieldParser.takeHeaders(&context.lines), context.limits)
      state = .body(try BodyReader(head.framing, limits: context.limits), keepsAlive: head.keepsAlive)
      return .head(head)
    case .body(var reader, let keepsAlive):
      switch try reader.next(span, &offset, with: &context) {
      case nil:
        state = .body(reader, keepsAlive: keepsAlive)
        return nil
      case .bytes(let range):
        state = .body(reader, keepsAlive: keepsAlive)
        return .body(range)
      case .end(let trailers):
        state = keepsAlive ? .requestLine : .closed
        emptyLineCount = 0
        return .end(trailers: trailers)
      }
    case .closed:
      offset = span.count
      return nil
    case .failed(let error): throw error
    }
  }

  private mutating func readRequestLine(_ span: Span<UInt8>, _ offset: inout Int) throws(HTTPError) {
    while offset < span.count {
      if context.lines.pendingByteCount == 0 { try checkFirstByte(span[offset]) }
      switch context.lines.next(span, &offset, maxLength: context.limits.maxStartLineBytes) {
      case .needsMore: return
      case .tooLong:
        throw HTTPError(
          status: 414, reason: "the request line is longer than \(context.limits.maxStartLineBytes) bytes")
      case .complete(_, endsInBareLF: true): throw .bareLineFeed
      case .complete(let line, _) where line.isEmpty:
        emptyLineCount += 1
        guard emptyLineCount <= context.limits.maxEmptyLines else {
          throw .malformed("there are only empty lines, and no request")
        }
        context.lines.reset()
      case .complete(let line, _):
        state = .fields(try RequestLine(context.lines.bytes.span, line))
        return
      }
    }
  }

  /// Throws if `byte` cannot start a request line or an empty line. Without this check, a client that starts a TLS
  /// handshake (first byte 0x16) would hang while the parser waits for a line terminator.
  private func checkFirstByte(_ byte: UInt8) throws(HTTPError) {
    guard Octet.isToken(byte) || byte == Octet.carriageReturn || byte == Octet.lineFeed else {
      throw .malformed(
        byte == 0x16 ? "a TLS handshake was sent to a plain HTTP port" : "the request does not start with a method")
    }
  }
}
