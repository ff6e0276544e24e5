/// An incremental parser of the HTTP/1.1 responses on one connection. It is used in the same way as
/// `HTTPRequestParser`.
///
/// Set `requestMethod` before each response begins, because it determines whether a body follows. Malformed responses
/// are tolerated as they are in browsers; if the result is ambiguous, `keepsAlive` is false and no further response is
/// parsed. All errors have status 502.
package struct HTTPResponseParser: Sendable {
  package enum Event: Sendable {
    /// An interim (1xx) response, after which another head follows. 101 is treated as final and reported as `head`.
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
  private var tools: BodyReader.Tools
  /// The number of CR and LF bytes skipped before the next status line.
  private var blankBytes = 0
  /// The method of the request that the next response belongs to.
  package var requestMethod = "GET"

  package init(limits: HTTPLimits = .standard) {
    tools = BodyReader.Tools(limits: limits, isLenient: true)
  }

  /// Whether the parser is between responses and has received no byte of the next one.
  package var isIdle: Bool {
    switch state {
    case .statusLine: tools.lines.pending == 0
    case .closed: true
    default: false
    }
  }

  /// Whether the last response ended the connection, through its header fields or its framing. Further input is
  /// discarded.
  package var isClosed: Bool { if case .closed = state { true } else { false } }

  /// The raw bytes received so far of an incomplete or malformed head.
  package var unfinishedHead: [UInt8] { tools.lines.bytes }

  /// Returns the next event, or nil if the input is exhausted and more is needed.
  package mutating func next(in span: Span<UInt8>, at place: inout Int) throws(HTTPError) -> Event? {
    do {
      return try step(span, &place)
    } catch {
      throw fail(error.reason)
    }
  }

  /// Handles EOF from the peer. Returns `.end` if that completes the body, or nil between responses. Throws if the
  /// response is truncated.
  package mutating func endOfInput() throws(HTTPError) -> Event? {
    if case .body(let reader, _) = state, reader.endsWithConnection {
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

  private mutating func step(_ span: Span<UInt8>, _ place: inout Int) throws(HTTPError) -> Event? {
    if case .statusLine = state { try readStatusLine(span, &place) }
    switch state {
    case .statusLine: return nil
    case .fields(let line):
      guard try tools.block.read(&tools.lines, span, &place, within: tools.limits.headFields) else { return nil }
      let isMended = tools.block.isMended
      return try begin(
        try line.head(tools.block.take(&tools.lines), requestMethod: requestMethod, isMended: isMended))
    case .body(var reader, let keepsAlive):
      let step = try reader.next(span, &place, with: &tools)
      if case .end(let trailers) = step {
        state = keepsAlive ? .statusLine : .closed
        return .end(trailers: trailers)
      }
      state = .body(reader, keepsAlive: keepsAlive)
      if case .bytes(let range) = step { return .body(range) }
      return nil
    case .closed:
      place = span.count
      return nil
    case .failed(let error): throw error
    }
  }

  private mutating func begin(_ head: HTTPResponseHead) throws(HTTPError) -> Event {
    if head.status < 200, head.status != 101 {
      state = .statusLine
      return .informational(head)
    }
    state = .body(try BodyReader(head.framing, limits: tools.limits), keepsAlive: head.keepsAlive)
    return .head(head)
  }

  private mutating func readStatusLine(_ span: Span<UInt8>, _ place: inout Int) throws(HTTPError) {
    if tools.lines.pending == 0 { try skipBlankLines(span, &place) }
    guard place < span.count else { return }
    switch tools.lines.next(span, &place, allowance: tools.limits.startLineBytes) {
    case .needsMore: break
    case .tooLong: throw .malformed("the status line is longer than \(tools.limits.startLineBytes) bytes")
    case .complete(let line, _): state = .fields(try StatusLine(tools.lines.bytes.span, line))
    }
  }

  /// Skips the CR and LF bytes that some servers send after a body or before a head.
  private mutating func skipBlankLines(_ span: Span<UInt8>, _ place: inout Int) throws(HTTPError) {
    while place < span.count, span[place] == Octet.lineFeed || span[place] == Octet.carriageReturn {
      blankBytes += 1
      guard blankBytes <= 2 * tools.limits.blankLines else {
        throw .malformed("there are only empty lines, and no response")
      }
      place += 1
    }
    guard place < span.count else { return }
    blankBytes = 0
    // A status line starts with "HTTP/" or, from a SHOUTcast server, "ICY".
    guard span[place] == UInt8(ascii: "H") || span[place] == UInt8(ascii: "I") else {
      throw .malformed("the response does not start with HTTP/")
    }
  }
}
