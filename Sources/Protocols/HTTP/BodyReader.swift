/// An incremental reader of an HTTP/1.1 message body in any framing (RFC 9112, sections 6 and 7).
///
/// It is kept small because it is copied in and out of the parser's state enum. The parser owns the line and field
/// readers and passes them in as `Tools`.
struct BodyReader: Sendable {
  enum Step {
    /// The range of the input that holds the next body bytes.
    case bytes(Range<Int>)
    /// The end of the body, with the trailer fields if it was chunked.
    case end(HTTPHeaders)
  }

  private enum State {
    case length(remaining: Int)
    case chunkLine
    case chunkData(remaining: Int)
    /// Expecting the CRLF that follows a chunk's data.
    case chunkEnd(sawReturn: Bool)
    case trailers
    case untilClose
  }

  private var state: State
  private var total = 0

  /// The line reader, field reader and limits that the parser owns and shares with the body reader.
  struct Tools: Sendable {
    var lines = LineReader()
    var block: FieldBlock
    let limits: HTTPLimits

    init(limits: HTTPLimits, isLenient: Bool) {
      self.limits = limits
      block = FieldBlock(isLenient: isLenient)
    }
  }

  /// Throws 413 if the declared content length exceeds the limit.
  init(_ framing: HTTPFraming, limits: HTTPLimits) throws(HTTPError) {
    switch framing {
    case .none: state = .length(remaining: 0)
    case .length(let length):
      guard length <= limits.bodyBytes else { throw .bodyTooLarge }
      state = .length(remaining: length)
    case .chunked: state = .chunkLine
    case .untilClose: state = .untilClose
    }
  }

  /// Whether the body is complete if the connection closes now. This also holds after the last chunk of a chunked body,
  /// because some servers omit the final empty line.
  var endsWithConnection: Bool {
    switch state {
    case .untilClose, .trailers: true
    case .length, .chunkLine, .chunkData, .chunkEnd: false
    }
  }

  /// Returns the next part of the body or its end, or nil if the input is exhausted and more is needed.
  mutating func next(
    _ span: Span<UInt8>, _ place: inout Int, with tools: inout Tools
  ) throws(HTTPError) -> Step? {
    if case .length(0) = state { return .end(HTTPHeaders()) }
    while place < span.count {
      switch state {
      case .length(let remaining):
        let range = piece(span, &place, upTo: remaining)
        state = .length(remaining: remaining - range.count)
        return .bytes(range)
      case .untilClose:
        let range = piece(span, &place, upTo: span.count - place)
        try count(range.count, tools.limits)
        return .bytes(range)
      case .chunkLine: try readChunkLine(span, &place, &tools)
      case .chunkData(let remaining):
        let range = piece(span, &place, upTo: remaining)
        let rest = remaining - range.count
        state = rest == 0 ? .chunkEnd(sawReturn: false) : .chunkData(remaining: rest)
        return .bytes(range)
      case .chunkEnd(let sawReturn): try readChunkEnd(span, &place, sawReturn, tools.block.isLenient)
      case .trailers:
        let limits = tools.limits.trailingFields
        if try tools.block.read(&tools.lines, span, &place, within: limits) {
          return .end(tools.block.take(&tools.lines))
        }
      }
    }
    return nil
  }

  private func piece(_ span: Span<UInt8>, _ place: inout Int, upTo count: Int) -> Range<Int> {
    let range = place..<place + min(count, span.count - place)
    place = range.upperBound
    return range
  }

  private mutating func count(_ bytes: Int, _ limits: HTTPLimits) throws(HTTPError) {
    guard bytes <= limits.bodyBytes - total else { throw .bodyTooLarge }
    total += bytes
  }

  private mutating func readChunkLine(
    _ span: Span<UInt8>, _ place: inout Int, _ tools: inout Tools
  ) throws(HTTPError) {
    switch tools.lines.next(span, &place, allowance: tools.limits.chunkLineBytes) {
    case .needsMore: break
    case .tooLong:
      throw .malformed("a chunk's size and extensions are longer than \(tools.limits.chunkLineBytes) bytes")
    case .complete(let line, let endsInBareLF):
      if endsInBareLF && !tools.block.isLenient { throw .bareLineFeed }
      let size = try Self.chunkSize(tools.lines.bytes.span, line, tools.block.isLenient)
      tools.lines.reset()
      try count(size, tools.limits)
      state = size == 0 ? .trailers : .chunkData(remaining: size)
    }
  }

  private mutating func readChunkEnd(
    _ span: Span<UInt8>, _ place: inout Int, _ sawReturn: Bool, _ isLenient: Bool
  ) throws(HTTPError) {
    let byte = span[place]
    place += 1
    switch (byte, sawReturn) {
    case (Octet.carriageReturn, false): state = .chunkEnd(sawReturn: true)
    case (Octet.lineFeed, true): state = .chunkLine
    case (Octet.lineFeed, false) where isLenient: state = .chunkLine
    default: throw .malformed("a chunk's data is not followed by CR LF")
    }
  }

  /// Parses a chunk-size line, `1*HEXDIG [ BWS ";" extensions ]`, and returns the size. The extensions are ignored.
  /// Some servers pad the line with whitespace.
  ///
  /// A request's extensions must be well-formed, because a reverse proxy may end a malformed line elsewhere (request
  /// smuggling). A response's need not be: rejecting them would only lose the page.
  private static func chunkSize(_ span: Span<UInt8>, _ line: Range<Int>, _ isLenient: Bool) throws(HTTPError) -> Int {
    var size = 0
    var place = line.lowerBound
    while place < line.upperBound, let digit = Octet.hexValue(span[place]) {
      guard size >> (Int.bitWidth - 5) == 0 else { throw .bodyTooLarge }
      size = size << 4 | Int(digit)
      place += 1
    }
    guard place > line.lowerBound else { throw .malformed("a chunk has no size in hexadecimal digits") }
    let digitsEnd = place
    while place < line.upperBound, Octet.isBlank(span[place]) { place += 1 }
    if digitsEnd == line.upperBound || isLenient && place == line.upperBound { return size }
    guard place < line.upperBound, span[place] == Octet.semicolon else {
      throw .malformed("a chunk's size is followed by an invalid extension")
    }
    while place < line.upperBound {
      guard Octet.isFieldText(span[place]) else { throw .malformed("a chunk's extension contains a control character") }
      place += 1
    }
    guard isLenient || ChunkExtensions.areValid(span, digitsEnd..<line.upperBound) else {
      throw .malformed("a chunk extension is malformed; expected ;name, ;name=value or ;name=\"value\"")
    }
    return size
  }
}
