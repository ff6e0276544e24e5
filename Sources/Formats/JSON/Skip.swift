/// Functions that each skip one piece of JSON, such as a value or a string, and return the offset after that piece.
///
/// `Grammar` must already have validated the input. On invalid input the functions may trap, but they never read out of
/// bounds.
enum Skip {
  @inline(__always)
  static func value(_ bytes: Span<UInt8>, from start: Int) -> Int {
    switch bytes[start] {
    case ASCII.quote: string(bytes, from: start)
    case ASCII.openBrace, ASCII.openBracket: container(bytes, from: start)
    default: scalar(bytes, from: start)
    }
  }

  @inline(__always)
  static func string(_ bytes: Span<UInt8>, from start: Int) -> Int {
    restOfString(bytes, from: StringScan.endOfPlainText(bytes, from: start &+ 1, isUTF8: true))
  }

  /// Skips the remainder of a string, including its closing quote.
  ///
  /// - Parameter stop: The offset of an escape sequence or of the closing quote.
  @inline(__always)
  static func restOfString(_ bytes: Span<UInt8>, from stop: Int) -> Int {
    bytes[stop] == ASCII.quote ? stop &+ 1 : escapes(bytes, from: stop)
  }

  /// Skips the whitespace and the comma, if any, after a member or element that ends at `end`. Returns the offset of
  /// the next member or element, or of the closing bracket or brace if none follows.
  @inline(__always)
  static func comma(_ bytes: Span<UInt8>, from end: Int) -> Int {
    let offset = Grammar.skipWhitespace(bytes, from: end)
    return bytes[offset] == ASCII.comma ? Grammar.skipWhitespace(bytes, from: offset + 1) : offset
  }

  /// Skips the remainder of a string from the escape sequence at `start`, including the closing quote.
  @inline(never)
  private static func escapes(_ bytes: Span<UInt8>, from start: Int) -> Int {
    var offset = start
    while bytes[offset] != ASCII.quote {
      offset = StringScan.endOfPlainText(bytes, from: StringScan.skip(bytes, from: offset + 2), isUTF8: true)
    }
    return offset + 1
  }

  private static func container(_ bytes: Span<UInt8>, from start: Int) -> Int {
    var offset = start
    var depth = 0
    while true {
      let byte = bytes[offset]
      offset = byte == ASCII.quote ? string(bytes, from: offset) : offset &+ 1
      // `[` and `]` differ from `{` and `}` only in bit 0x20.
      if byte | 0x20 == ASCII.openBrace { depth &+= 1 }
      guard byte | 0x20 == ASCII.closeBrace else { continue }
      depth &-= 1
      if depth == 0 { return offset }
    }
  }

  private static func scalar(_ bytes: Span<UInt8>, from start: Int) -> Int {
    var offset = start
    while offset < bytes.count {
      let byte = bytes[offset]
      if byte == ASCII.comma || byte == ASCII.closeBrace || byte == ASCII.closeBracket || ASCII.isSpace(byte) { break }
      offset += 1
    }
    return offset
  }
}
