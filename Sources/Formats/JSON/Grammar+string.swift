/// The validation of JSON strings (RFC 8259, section 7).
extension Grammar {
  /// Validates the string whose opening quote is at `start`, including its escapes, surrogate pairs and UTF-8. Returns
  /// the offset after the closing quote.
  @inline(__always)
  static func string(_ bytes: Span<UInt8>, from start: Int) throws(JSONError) -> Int {
    let stop = StringScan.endOfPlainText(bytes, from: start &+ 1)
    return stop < bytes.count && bytes[stop] == ASCII.quote ? stop &+ 1 : try restOfString(bytes, from: stop)
  }

  /// The slow path of `string`. It continues from `start`, where the fast path stopped at a backslash, a control
  /// character, a non-ASCII byte or the end of the input.
  @inline(never)
  private static func restOfString(_ bytes: Span<UInt8>, from start: Int) throws(JSONError) -> Int {
    var offset = start
    while true {
      offset = StringScan.endOfPlainText(bytes, from: offset)
      guard offset < bytes.count else { throw JSONError(.unexpectedEnd, at: offset) }
      switch bytes[offset] {
      case ASCII.quote: return offset + 1
      case ASCII.backslash: offset = try escape(bytes, from: offset)
      case 0..<0x20: throw JSONError(.controlCharacter, at: offset)
      default: offset = try multibyte(bytes, from: offset)
      }
      // Validate as much as possible with SIMD. The next iteration continues from wherever the SIMD scan stops.
      offset = StringScan.validate(bytes, from: offset)
    }
  }

  /// Validates the escape sequence at `start` and returns the offset after it. A surrogate pair is consumed as a whole.
  private static func escape(_ bytes: Span<UInt8>, from start: Int) throws(JSONError) -> Int {
    guard start + 1 < bytes.count else { throw JSONError(.unexpectedEnd, at: start + 1) }
    switch bytes[start + 1] {
    case ASCII.quote, ASCII.backslash, ASCII.slash, UInt8(ascii: "b"), UInt8(ascii: "f"), UInt8(ascii: "n"),
      UInt8(ascii: "r"), UInt8(ascii: "t"):
      return start + 2
    case UInt8(ascii: "u"):
      let unit = try codeUnit(bytes, from: start)
      // A code unit outside D800-DFFF is a whole character. One inside that range must be a high surrogate (D800-DBFF),
      // followed by a second six-byte escape with a low surrogate (DC00-DFFF).
      if unit & 0xf800 != 0xd800 { return start + 6 }
      guard unit < 0xdc00 else { throw JSONError(.loneSurrogate, at: start) }
      guard start + 6 < bytes.count else { throw JSONError(.unexpectedEnd, at: start + 6) }
      guard bytes[start + 6] == ASCII.backslash else { throw JSONError(.loneSurrogate, at: start) }
      guard start + 7 < bytes.count else { throw JSONError(.unexpectedEnd, at: start + 7) }
      guard bytes[start + 7] == UInt8(ascii: "u"), try codeUnit(bytes, from: start + 6) & 0xfc00 == 0xdc00 else {
        throw JSONError(.loneSurrogate, at: start)
      }
      return start + 12
    default: throw JSONError(.badEscape, at: start)
    }
  }

  /// Returns the UTF-16 code unit given by the four hexadecimal digits of the `\u` escape at `start`.
  static func codeUnit(_ bytes: Span<UInt8>, from start: Int) throws(JSONError) -> UInt32 {
    var unit: UInt32 = 0
    for offset in start + 2..<start + 6 {
      guard offset < bytes.count else { throw JSONError(.unexpectedEnd, at: offset) }
      guard let digit = ASCII.hexValue(bytes[offset]) else { throw JSONError(.badEscape, at: start) }
      unit = unit << 4 | digit
    }
    return unit
  }

  /// Validates a UTF-8 sequence of two to four bytes against table 3-7 of the Unicode Standard: no overlong forms, no
  /// surrogates and nothing above U+10FFFF. Returns the offset after it.
  private static func multibyte(_ bytes: Span<UInt8>, from start: Int) throws(JSONError) -> Int {
    let (length, second): (Int, ClosedRange<UInt8>) =
      switch bytes[start] {
      case 0xc2...0xdf: (2, 0x80...0xbf)
      case 0xe0: (3, 0xa0...0xbf)
      case 0xed: (3, 0x80...0x9f)
      case 0xe1...0xef: (3, 0x80...0xbf)
      case 0xf0: (4, 0x90...0xbf)
      case 0xf1...0xf3: (4, 0x80...0xbf)
      case 0xf4: (4, 0x80...0x8f)
      default: throw JSONError(.badUTF8, at: start)
      }
    for step in 1..<length {
      guard start + step < bytes.count else { throw JSONError(.unexpectedEnd, at: start + step) }
      let allowed = step == 1 ? second : 0x80...0xbf
      guard allowed.contains(bytes[start + step]) else { throw JSONError(.badUTF8, at: start) }
    }
    return start + length
  }
}
