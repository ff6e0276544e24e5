/// An incremental reader of an HTTP/1.1 message body, which may have a fixed length, be chunked, or end when the
/// connection closes (RFC 9112, sections 6 and 7).
///
/// `HTTPRequestParser` and `HTTPResponseParser` copy this struct in and out of their state enums, so it is kept small.
/// Those parsers own the buffers and pass them in as a `ParsingContext`.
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
    case chunkEnd(sawCR: Bool)
    case trailers
    case untilClose
  }

  private var state: State
  /// The size so far of a chunked or close-delimited body, which is checked against the body size limit.
  private var totalBytes = 0

  /// The line reader, field parser and limits that the request or response parser owns and shares with the body reader.
  struct ParsingContext: Sendable {
    var lines = LineReader()
    var fieldParser: FieldSectionParser
    let limits: HTTPLimits

    init(limits: HTTPLimits, isLenient: Bool) {
      self.limits = limits
      fieldParser = FieldSectionParser(isLenient: isLenient)
    }
  }

  /// Throws an error with status 413 if the declared content length exceeds `limits.maxBodyBytes`.
  init(_ framing: HTTPFraming, limits: HTTPLimits) throws(HTTPError) {
    switch framing {
    case .none: state = .length(remaining: 0)
    case .length(let length):
      guard length <= limits.maxBodyBytes else { throw .bodyTooLarge }
      state = .length(remaining: length)
    case .chunked: state = .chunkLine
    case .untilClose: state = .untilClose
    }
  }

  /// Whether the body would be complete if the connection closed now. That is true of a close-delimited body. It is
  /// also true of a chunked body after its last chunk, because some servers omit the final empty line.
  var isCompleteAtEOF: Bool {
    switch state {
    case .untilClose, .trailers: true
    case .length, .chunkLine, .chunkData, .chunkEnd: false
    }
  }

  /// Returns the next part of the body or its end, or nil if the input is exhausted and more is needed.
  mutating func next(
    _ span: Span<UInt8>, _ offset: inout Int, with context: inout ParsingContext
  ) throws(HTTPError) -> Step? {
    if case .length(0) = state { return .end(HTTPHeaders()) }
    while offset < span.count {
      switch state {
      case .length(let remaining):
        let range = advance(span, &offset, upTo: remaining)
        state = .length(remaining: remaining - range.count)
        return .bytes(range)
      case .untilClose:
        let range = advance(span, &offset, upTo: span.count - offset)
        try addToTotal(range.count, context.limits)
        return .bytes(range)
      case .chunkLine: try readChunkLine(span, &offset, &context)
      case .chunkData(let remaining):
        let range = advance(span, &offset, upTo: remaining)
        let rest = remaining - range.count
        state = rest == 0 ? .chunkEnd(sawCR: false) : .chunkData(remaining: rest)
        return .bytes(range)
      case .chunkEnd(let sawCR): try readChunkEnd(span, &offset, sawCR, context.fieldParser.isLenient)
      case .trailers:
        let limits = context.limits.trailerSection
        if try context.fieldParser.read(&context.lines, span, &offset, within: limits) {
          return .end(context.fieldParser.takeHeaders(&context.lines))
        }
      }
    }
    return nil
  }

  private func advance(_ span: Span<UInt8>, _ offset: inout Int, upTo count: Int) -> Range<Int> {
    let range = offset..<offset + min(count, span.count - offset)
    offset = range.upperBound
    return range
  }

  private mutating func addToTotal(_ bytes: Int, _ limits: HTTPLimits) throws(HTTPError) {
    guard bytes <= limits.maxBodyBytes - totalBytes else { throw .bodyTooLarge }
    totalBytes += bytes
  }

  private mutating func readChunkLine(
    _ span: Span<UInt8>, _ offset: inout Int, _ context: inout ParsingContext
  ) throws(HTTPError) {
    switch context.lines.next(span, &offset, maxLength: context.limits.maxChunkLineBytes) {
    case .needsMore: break
    case .tooLong:
      throw .malformed("a chunk's size and extensions are longer than \(context.limits.maxChunkLineBytes) bytes")
    case .complete(let line, let endsInBareLF):
      if endsInBareLF && !context.fieldParser.isLenient { throw .bareLineFeed }
      let size = try Self.chunkSize(context.lines.bytes.span, line, context.fieldParser.isLenient)
      context.lines.reset()
      try addToTotal(size, context.limits)
      state = size == 0 ? .trailers : .chunkData(remaining: size)
    }
  }

  private mutating func readChunkEnd(
    _ span: Span<UInt8>, _ offset: inout Int, _ sawCR: Bool, _ isLenient: Bool
  ) throws(HTTPError) {
    let byte = span[offset]
    offset += 1
    switch (byte, sawCR) {
    case (Octet.carriageReturn, false): state = .chunkEnd(sawCR: true)
    case (Octet.lineFeed, true): state = .chunkLine
    case (Octet.lineFeed, false) where isLenient: state = .chunkLine
    default: throw .malformed("a chunk's data is not followed by CR LF")
    }
  }

  /// Parses a chunk-size line, which is a hexadecimal size and optional `;name=value` extensions, and returns the size.
  /// The extensions are validated but not used.
  ///
  /// In a request, the extensions must be well-formed: a reverse proxy could disagree with this parser about where a
  /// malformed line ends, which allows request smuggling. In a response (`isLenient`), trailing whitespace is
  /// tolerated, and the extensions only have to be free of control characters. A stricter check would only fail a
  /// usable download.
  private static func chunkSize(_ span: Span<UInt8>, _ line: Range<Int>, _ isLenient: Bool) throws(HTTPError) -> Int {
    var size = 0
    var offset = line.lowerBound
    while offset < line.upperBound, let digit = Octet.hexValue(span[offset]) {
      // The top five bits must be clear, or shifting in four more bits would overflow a signed integer.
      guard size >> (Int.bitWidth - 5) == 0 else { throw .bodyTooLarge }
      size = size << 4 | Int(digit)
      offset += 1
    }
    guard offset > line.lowerBound else { throw .malformed("a chunk has no size in hexadecimal digits") }
    let digitsEnd = offset
    while offset < line.upperBound, Octet.isWhitespace(span[offset]) { offset += 1 }
    if digitsEnd == line.upperBound || isLenient && offset == line.upperBound { return size }
    guard offset < line.upperBound, span[offset] == Octet.semicolon else {
      throw .malformed("a chunk's size is followed by an invalid extension")
    }
    while offset < line.upperBound {
      guard Octet.isFieldText(span[offset]) else {
        throw .malformed("a chunk's extension contains a control character")
      }
      offset += 1
    }
    guard isLenient || ChunkExtensions.areValid(span, digitsEnd..<line.upperBound) else {
      throw .malformed("a chunk extension is malformed; expected ;name, ;name=value or ;name=\"value\"")
    }
    return size
  }
}
