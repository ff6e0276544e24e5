/// An incremental UTF-8 validator whose input may be split at any byte. It fails at the first invalid byte, following
/// table 3-7 of the Unicode Standard: overlong encodings, surrogates and values above U+10FFFF are rejected.
struct UTF8Check: Sendable {
  /// The number of continuation bytes still expected.
  private var due = 0
  /// The valid range of the next continuation byte.
  private var allowed: ClosedRange<UInt8> = 0x80...0xbf

  init() {}

  /// Whether the input so far ends on a code point boundary, so that the text may end here.
  var isAtBoundary: Bool { due == 0 }

  /// Validates the next chunk. Returns false if the input so far is not a prefix of valid UTF-8, after which the
  /// validator must not be used again.
  mutating func take(_ span: Span<UInt8>) -> Bool {
    var place = 0
    while place < span.count {
      if due == 0 { place = Self.afterASCII(span, from: place) }
      guard place < span.count else { return true }
      guard take(span[place]) else { return false }
      place += 1
    }
    return true
  }

  private mutating func take(_ byte: UInt8) -> Bool {
    if due > 0 {
      guard allowed.contains(byte) else { return false }
      (due, allowed) = (due - 1, 0x80...0xbf)
      return true
    }
    switch byte {
    case 0x00...0x7f: return true
    case 0xc2...0xdf: due = 1
    case 0xe0: (due, allowed) = (2, 0xa0...0xbf)
    case 0xed: (due, allowed) = (2, 0x80...0x9f)
    case 0xe1...0xef: due = 2
    case 0xf0: (due, allowed) = (3, 0x90...0xbf)
    case 0xf1...0xf3: due = 3
    case 0xf4: (due, allowed) = (3, 0x80...0x8f)
    default: return false
    }
    return true
  }

  /// Returns the index of the first non-ASCII byte at or after `start`, or the span's count. Scans eight bytes at a
  /// time.
  private static func afterASCII(_ span: Span<UInt8>, from start: Int) -> Int {
    var place = start
    while place &+ 8 <= span.count {
      let word = span.bytes.unsafeLoadUnaligned(fromByteOffset: place, as: UInt64.self)
      if word & 0x8080_8080_8080_8080 != 0 { break }
      place &+= 8
    }
    while place < span.count, span[place] < 0x80 { place &+= 1 }
    return place
  }
}
