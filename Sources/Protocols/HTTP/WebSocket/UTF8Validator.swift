/// An incremental UTF-8 validator whose input may be split at any byte. It fails at the first invalid byte, following
/// table 3-7 of the Unicode Standard: overlong encodings, surrogates and values above U+10FFFF are rejected.
struct UTF8Validator: Sendable {
  /// The number of continuation bytes still expected.
  private var remaining = 0
  /// The valid range of the next continuation byte.
  private var allowed: ClosedRange<UInt8> = 0x80...0xbf

  init() {}

  /// Whether the input so far ends on a code point boundary, so that the text may end here.
  var isAtBoundary: Bool { remaining == 0 }

  /// Validates the next chunk, which may end within a code point. Returns false if it contains an invalid byte; the
  /// validator must not be used after that.
  mutating func validate(_ span: Span<UInt8>) -> Bool {
    var index = 0
    while index < span.count {
      if remaining == 0 { index = Self.skipASCII(span, from: index) }
      guard index < span.count else { return true }
      guard validate(span[index]) else { return false }
      index += 1
    }
    return true
  }

  private mutating func validate(_ byte: UInt8) -> Bool {
    if remaining > 0 {
      guard allowed.contains(byte) else { return false }
      remaining -= 1
      allowed = 0x80...0xbf
      return true
    }
    // A lead byte determines the number of continuation bytes. Four lead bytes also narrow the range of the first
    // continuation byte, to exclude overlong encodings (E0 and F0), surrogates (ED) and values above U+10FFFF (F4).
    switch byte {
    case 0x00...0x7f: return true
    case 0xc2...0xdf: remaining = 1
    case 0xe0:
      remaining = 2
      allowed = 0xa0...0xbf
    case 0xed:
      remaining = 2
      allowed = 0x80...0x9f
    case 0xe1...0xef: remaining = 2
    case 0xf0:
      remaining = 3
      allowed = 0x90...0xbf
    case 0xf1...0xf3: remaining = 3
    case 0xf4:
      remaining = 3
      allowed = 0x80...0x8f
    default: return false
    }
    return true
  }

  /// Returns the index of the first non-ASCII byte at or after `start`, or `span.count` if there is none. Scans eight
  /// bytes at a time.
  private static func skipASCII(_ span: Span<UInt8>, from start: Int) -> Int {
    var index = start
    while index &+ 8 <= span.count {
      let word = span.bytes.unsafeLoadUnaligned(fromByteOffset: index, as: UInt64.self)
      if word & 0x8080_8080_8080_8080 != 0 { break }
      index &+= 8
    }
    while index < span.count, span[index] < 0x80 { index &+= 1 }
    return index
  }
}
