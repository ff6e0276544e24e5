/// A recursive descent validator for the JSON grammar of RFC 8259. It makes one pass and builds no tree.
///
/// A function for a production, such as `value`, `object` or `number`, takes the offset of the production's first byte
/// and returns the offset after its last byte.
enum Grammar {
  /// Validates a complete JSON text and returns the range of its value, without the surrounding whitespace.
  static func document(_ bytes: Span<UInt8>, depthLimit: Int) throws(JSONError) -> Range<Int> {
    let start = valueStart(bytes)
    // Detect a UTF-16 byte order mark: FE FF or FF FE.
    if bytes.count > 1, bytes[0] ^ bytes[1] == 1, bytes[0] >= 0xfe { throw JSONError(.utf16, at: 0) }
    let end = try value(bytes, from: start, remainingDepth: depthLimit)
    let rest = skipWhitespace(bytes, from: end)
    guard rest == bytes.count else { throw JSONError(.trailingBytes, at: rest) }
    return start..<end
  }

  /// Validates a value of any type.
  ///
  /// - Parameter remainingDepth: The number of further levels of arrays and objects that are allowed.
  @inline(__always)
  static func value(_ bytes: Span<UInt8>, from start: Int, remainingDepth: Int) throws(JSONError) -> Int {
    guard start < bytes.count else { throw JSONError(.unexpectedEnd, at: start) }
    return try bytes[start] == ASCII.quote
      ? string(bytes, from: start) : nonString(bytes, from: start, remainingDepth: remainingDepth)
  }

  @inline(never)
  private static func nonString(_ bytes: Span<UInt8>, from start: Int, remainingDepth: Int) throws(JSONError) -> Int {
    switch bytes[start] {
    case ASCII.openBrace: return try object(bytes, from: start, remainingDepth: remainingDepth)
    case ASCII.openBracket: return try array(bytes, from: start, remainingDepth: remainingDepth)
    case ASCII.minus, ASCII.zero...ASCII.nine: return try number(bytes, from: start)
    case UInt8(ascii: "t"): return try literal("true", bytes, from: start)
    case UInt8(ascii: "f"): return try literal("false", bytes, from: start)
    case UInt8(ascii: "n"): return try literal("null", bytes, from: start)
    default: throw JSONError(.expectedValue, at: start)
    }
  }

  /// Skips a UTF-8 byte order mark, if any, and leading whitespace, and returns the offset of the next byte. Some
  /// Windows editors write the mark, and RFC 8259, section 8.1, allows a parser to ignore it.
  @inline(__always)
  static func valueStart(_ bytes: Span<UInt8>) -> Int {
    let hasByteOrderMark = bytes.count > 2 && bytes[0] == 0xef && bytes[1] == 0xbb && bytes[2] == 0xbf
    return skipWhitespace(bytes, from: hasByteOrderMark ? 3 : 0)
  }

  @inline(__always)
  static func skipWhitespace(_ bytes: Span<UInt8>, from start: Int) -> Int {
    var offset = start
    while offset < bytes.count, ASCII.isSpace(bytes[offset]) { offset &+= 1 }
    return offset
  }

  private static func object(_ bytes: Span<UInt8>, from start: Int, remainingDepth: Int) throws(JSONError) -> Int {
    try object(bytes, from: start, remainingDepth: remainingDepth) { _, _ in }
  }

  /// Validates an object and reports its members along the way.
  ///
  /// - Parameter member: Called with the range of each member's name, without the quotes, and the range of its value.
  @inline(__always)
  static func object(
    _ bytes: Span<UInt8>, from start: Int, remainingDepth: Int, member: (Range<Int>, Range<Int>) -> Void
  ) throws(JSONError) -> Int {
    guard remainingDepth > 0 else { throw JSONError(.tooDeep, at: start) }
    var offset = skipWhitespace(bytes, from: start + 1)
    if offset < bytes.count, bytes[offset] == ASCII.closeBrace { return offset + 1 }
    while true {
      guard offset < bytes.count else { throw JSONError(.unexpectedEnd, at: offset) }
      guard bytes[offset] == ASCII.quote else { throw JSONError(.expectedKey, at: offset) }
      let name = offset + 1
      let nameEnd = try string(bytes, from: offset)
      offset = skipWhitespace(bytes, from: nameEnd)
      guard offset < bytes.count else { throw JSONError(.unexpectedEnd, at: offset) }
      guard bytes[offset] == ASCII.colon else { throw JSONError(.expectedColon, at: offset) }
      let start = skipWhitespace(bytes, from: offset + 1)
      let end = try value(bytes, from: start, remainingDepth: remainingDepth - 1)
      member(name..<nameEnd - 1, start..<end)
      offset = skipWhitespace(bytes, from: end)
      guard offset < bytes.count else { throw JSONError(.unexpectedEnd, at: offset) }
      if bytes[offset] == ASCII.closeBrace { return offset + 1 }
      guard bytes[offset] == ASCII.comma else { throw JSONError(.expectedCommaOrBrace, at: offset) }
      offset = skipWhitespace(bytes, from: offset + 1)
    }
  }

  private static func array(_ bytes: Span<UInt8>, from start: Int, remainingDepth: Int) throws(JSONError) -> Int {
    guard remainingDepth > 0 else { throw JSONError(.tooDeep, at: start) }
    var offset = skipWhitespace(bytes, from: start + 1)
    if offset < bytes.count, bytes[offset] == ASCII.closeBracket { return offset + 1 }
    while true {
      offset = skipWhitespace(bytes, from: try value(bytes, from: offset, remainingDepth: remainingDepth - 1))
      guard offset < bytes.count else { throw JSONError(.unexpectedEnd, at: offset) }
      if bytes[offset] == ASCII.closeBracket { return offset + 1 }
      guard bytes[offset] == ASCII.comma else { throw JSONError(.expectedCommaOrBracket, at: offset) }
      offset = skipWhitespace(bytes, from: offset + 1)
    }
  }

  private static func literal(
    _ word: StaticString, _ bytes: Span<UInt8>, from start: Int
  ) throws(JSONError) -> Int {
    // The pointer is to a string literal, which lives as long as the process.
    let expected = UnsafeBufferPointer(start: word.utf8Start, count: word.utf8CodeUnitCount)
    for (step, byte) in expected.enumerated() {
      guard start + step < bytes.count else { throw JSONError(.unexpectedEnd, at: start + step) }
      guard bytes[start + step] == byte else { throw JSONError(.badLiteral, at: start) }
    }
    return start + expected.count
  }

  /// Validates a number: `-? (0 | [1-9][0-9]*) (. [0-9]+)? ([eE] [+-]? [0-9]+)?`.
  static func number(_ bytes: Span<UInt8>, from start: Int) throws(JSONError) -> Int {
    var offset = bytes[start] == ASCII.minus ? start + 1 : start
    let first = offset
    offset = try digits(bytes, from: offset)
    guard offset == first + 1 || bytes[first] != ASCII.zero else { throw JSONError(.leadingZero, at: first) }
    if offset < bytes.count, bytes[offset] == ASCII.dot { offset = try digits(bytes, from: offset + 1) }
    // Setting bit 0x20 lowercases a letter, so this matches both `e` and `E`.
    if offset < bytes.count, bytes[offset] | 0x20 == UInt8(ascii: "e") {
      offset += 1
      if offset < bytes.count, bytes[offset] == ASCII.plus || bytes[offset] == ASCII.minus { offset += 1 }
      offset = try digits(bytes, from: offset)
    }
    return offset
  }

  @inline(__always)
  private static func digits(_ bytes: Span<UInt8>, from start: Int) throws(JSONError) -> Int {
    var offset = start
    while offset < bytes.count, ASCII.isDigit(bytes[offset]) { offset &+= 1 }
    guard offset > start else {
      throw JSONError(offset < bytes.count ? .expectedDigit : .unexpectedEnd, at: offset)
    }
    return offset
  }
}
