/// A recursive descent validator for the JSON grammar of RFC 8259. It makes one pass and builds no tree.
///
/// Each function takes the offset of a production's first byte and returns the offset after its last byte.
enum Grammar {
  /// Validates a complete JSON text and returns the range of its value, without the surrounding whitespace.
  static func document(_ bytes: Span<UInt8>, depthLimit: Int) throws(JSONError) -> Range<Int> {
    let start = beginning(bytes)
    if bytes.count > 1, bytes[0] ^ bytes[1] == 1, bytes[0] >= 0xfe { throw JSONError(.utf16, at: 0) }
    let end = try value(bytes, from: start, depth: depthLimit)
    let rest = space(bytes, from: end)
    guard rest == bytes.count else { throw JSONError(.trailingBytes, at: rest) }
    return start..<end
  }

  /// Validates a value of any type.
  ///
  /// - Parameter depth: The number of further levels of arrays and objects that are allowed.
  @inline(__always)
  static func value(_ bytes: Span<UInt8>, from start: Int, depth: Int) throws(JSONError) -> Int {
    guard start < bytes.count else { throw JSONError(.unexpectedEnd, at: start) }
    return try bytes[start] == ASCII.quote ? string(bytes, from: start) : nonString(bytes, from: start, depth: depth)
  }

  @inline(never)
  private static func nonString(_ bytes: Span<UInt8>, from start: Int, depth: Int) throws(JSONError) -> Int {
    switch bytes[start] {
    case ASCII.openBrace: return try object(bytes, from: start, depth: depth)
    case ASCII.openBracket: return try array(bytes, from: start, depth: depth)
    case ASCII.minus, ASCII.zero...ASCII.nine: return try number(bytes, from: start)
    case UInt8(ascii: "t"): return try literal("true", bytes, from: start)
    case UInt8(ascii: "f"): return try literal("false", bytes, from: start)
    case UInt8(ascii: "n"): return try literal("null", bytes, from: start)
    default: throw JSONError(.expectedValue, at: start)
    }
  }

  /// Returns the offset of the first byte after a UTF-8 byte order mark, if any, and leading whitespace. Windows
  /// editors write the mark, and RFC 8259, section 8.1, allows a parser to ignore it.
  @inline(__always)
  static func beginning(_ bytes: Span<UInt8>) -> Int {
    let isMarked = bytes.count > 2 && bytes[0] == 0xef && bytes[1] == 0xbb && bytes[2] == 0xbf
    return space(bytes, from: isMarked ? 3 : 0)
  }

  @inline(__always)
  static func space(_ bytes: Span<UInt8>, from start: Int) -> Int {
    var place = start
    while place < bytes.count, ASCII.isSpace(bytes[place]) { place &+= 1 }
    return place
  }

  private static func object(_ bytes: Span<UInt8>, from start: Int, depth: Int) throws(JSONError) -> Int {
    try object(bytes, from: start, depth: depth) { _, _ in }
  }

  /// Validates an object and reports its members along the way.
  ///
  /// - Parameter member: Called with the range of each member's name, without the quotes, and the range of its value.
  @inline(__always)
  static func object(
    _ bytes: Span<UInt8>, from start: Int, depth: Int, member: (Range<Int>, Range<Int>) -> Void
  ) throws(JSONError) -> Int {
    guard depth > 0 else { throw JSONError(.tooDeep, at: start) }
    var place = space(bytes, from: start + 1)
    if place < bytes.count, bytes[place] == ASCII.closeBrace { return place + 1 }
    while true {
      guard place < bytes.count else { throw JSONError(.unexpectedEnd, at: place) }
      guard bytes[place] == ASCII.quote else { throw JSONError(.expectedKey, at: place) }
      let name = place + 1
      let nameEnd = try string(bytes, from: place)
      place = space(bytes, from: nameEnd)
      guard place < bytes.count else { throw JSONError(.unexpectedEnd, at: place) }
      guard bytes[place] == ASCII.colon else { throw JSONError(.expectedColon, at: place) }
      let start = space(bytes, from: place + 1)
      let end = try value(bytes, from: start, depth: depth - 1)
      member(name..<nameEnd - 1, start..<end)
      place = space(bytes, from: end)
      guard place < bytes.count else { throw JSONError(.unexpectedEnd, at: place) }
      if bytes[place] == ASCII.closeBrace { return place + 1 }
      guard bytes[place] == ASCII.comma else { throw JSONError(.expectedCommaOrBrace, at: place) }
      place = space(bytes, from: place + 1)
    }
  }

  private static func array(_ bytes: Span<UInt8>, from start: Int, depth: Int) throws(JSONError) -> Int {
    guard depth > 0 else { throw JSONError(.tooDeep, at: start) }
    var place = space(bytes, from: start + 1)
    if place < bytes.count, bytes[place] == ASCII.closeBracket { return place + 1 }
    while true {
      place = space(bytes, from: try value(bytes, from: place, depth: depth - 1))
      guard place < bytes.count else { throw JSONError(.unexpectedEnd, at: place) }
      if bytes[place] == ASCII.closeBracket { return place + 1 }
      guard bytes[place] == ASCII.comma else { throw JSONError(.expectedCommaOrBracket, at: place) }
      place = space(bytes, from: place + 1)
    }
  }

  private static func literal(
    _ word: StaticString, _ bytes: Span<UInt8>, from start: Int
  ) throws(JSONError) -> Int {
    // The pointer is to a string literal, which lives as long as the process.
    let letters = UnsafeBufferPointer(start: word.utf8Start, count: word.utf8CodeUnitCount)
    for (step, letter) in letters.enumerated() {
      guard start + step < bytes.count else { throw JSONError(.unexpectedEnd, at: start + step) }
      guard bytes[start + step] == letter else { throw JSONError(.badLiteral, at: start) }
    }
    return start + letters.count
  }

  /// Validates a number: `-? (0 | [1-9][0-9]*) (. [0-9]+)? ([eE] [+-]? [0-9]+)?`.
  static func number(_ bytes: Span<UInt8>, from start: Int) throws(JSONError) -> Int {
    var place = bytes[start] == ASCII.minus ? start + 1 : start
    let first = place
    place = try digits(bytes, from: place)
    guard place == first + 1 || bytes[first] != ASCII.zero else { throw JSONError(.leadingZero, at: first) }
    if place < bytes.count, bytes[place] == ASCII.dot { place = try digits(bytes, from: place + 1) }
    if place < bytes.count, bytes[place] | 0x20 == UInt8(ascii: "e") {
      place += 1
      if place < bytes.count, bytes[place] == ASCII.plus || bytes[place] == ASCII.minus { place += 1 }
      place = try digits(bytes, from: place)
    }
    return place
  }

  @inline(__always)
  private static func digits(_ bytes: Span<UInt8>, from start: Int) throws(JSONError) -> Int {
    var place = start
    while place < bytes.count, ASCII.isDigit(bytes[place]) { place &+= 1 }
    guard place > start else {
      throw JSONError(place < bytes.count ? .expectedDigit : .unexpectedEnd, at: place)
    }
    return place
  }
}
