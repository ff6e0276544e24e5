/// An incremental line splitter for HTTP/1.1 messages. Lines accumulate in `bytes` until `reset` or `takeBytes` is
/// called, so a message's start line and header fields end up in one buffer.
///
/// The results do not depend on how the input is split across calls.
struct LineReader: Sendable {
  enum Line: Equatable {
    case needsMore
    /// The line exceeds the length limit.
    case tooLong
    /// The line's range in `bytes`, excluding the line terminator.
    case complete(Range<Int>, endsInBareLF: Bool)
  }

  private(set) var bytes: [UInt8] = []
  private var lineStart = 0

  /// The number of bytes buffered for the incomplete line.
  var pendingByteCount: Int { bytes.count - lineStart }

  /// Consumes the rest of the current line, starting at `offset`, and advances `offset` past the consumed bytes.
  /// `maxLength` is the maximum line length, excluding the line terminator.
  mutating func next(_ span: Span<UInt8>, _ offset: inout Int, maxLength: Int) -> Line {
    // `maxLength` excludes the line terminator, so 2 bytes are added for a CRLF.
    let remaining = max(0, maxLength + 2 - pendingByteCount)
    let window = min(span.count - offset, remaining)
    if let lineFeed = Self.lineFeed(span, offset..<offset + window) {
      append(span, offset..<lineFeed + 1)
      offset = lineFeed + 1
      let lineFeedIndex = bytes.count - 1
      let hasCR = lineFeedIndex > lineStart && bytes[lineFeedIndex - 1] == Octet.carriageReturn
      let line = lineStart..<(hasCR ? lineFeedIndex - 1 : lineFeedIndex)
      lineStart = bytes.count
      return line.count > maxLength ? .tooLong : .complete(line, endsInBareLF: !hasCR)
    }
    append(span, offset..<offset + window)
    offset += window
    return window == remaining ? .tooLong : .needsMore
  }

  /// Returns the buffer and starts over with an empty one.
  mutating func takeBytes() -> [UInt8] {
    let taken = bytes
    bytes = []
    lineStart = 0
    return taken
  }

  /// Empties the buffer and keeps its capacity.
  mutating func reset() {
    bytes.removeAll(keepingCapacity: true)
    lineStart = 0
  }

  /// Overwrites the buffered bytes in `range` with spaces. The field parser uses this to blank out control characters,
  /// and the line breaks in a value that continues on the next line (obsolete line folding).
  mutating func overwriteWithSpaces(_ range: Range<Int>) {
    for offset in range { bytes[offset] = Octet.space }
  }

  private mutating func append(_ span: Span<UInt8>, _ range: Range<Int>) {
    if bytes.capacity == 0 { bytes.reserveCapacity(min(1024, span.count - range.lowerBound + 32)) }
    span.extracting(range).withUnsafeBufferPointer { bytes.append(contentsOf: $0) }
  }

  /// Returns the offset of the first LF in `range`, scanning eight bytes at a time.
  @inline(__always)
  private static func lineFeed(_ span: Span<UInt8>, _ range: Range<Int>) -> Int? {
    let ones: UInt64 = 0x0101_0101_0101_0101
    var offset = range.lowerBound
    while offset &+ 8 <= range.upperBound {
      let word = UInt64(littleEndian: span.bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt64.self))
      // The XOR turns each LF into a zero byte.
      let zeroed = word ^ (ones &* UInt64(Octet.lineFeed))
      // This is the standard "word has a zero byte" test, which sets the top bit of each zero byte. It may also set the
      // top bit of more significant bytes, but the lowest bit set always marks a real match.
      let found = (zeroed &- ones) & ~zeroed & 0x8080_8080_8080_8080
      if found != 0 { return offset &+ found.trailingZeroBitCount / 8 }
      offset &+= 8
    }
    while offset < range.upperBound {
      if span[offset] == Octet.lineFeed { return offset }
      offset &+= 1
    }
    return nil
  }
}
