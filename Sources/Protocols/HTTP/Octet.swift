/// The byte constants and character classes of the HTTP grammar (RFC 9110, section 5.6).
enum Octet {
  static let tab: UInt8 = 0x09
  static let lineFeed: UInt8 = 0x0a
  static let carriageReturn: UInt8 = 0x0d
  static let space: UInt8 = 0x20
  static let quote: UInt8 = 0x22
  static let hash: UInt8 = 0x23
  static let percent: UInt8 = 0x25
  static let plus: UInt8 = 0x2b
  static let comma: UInt8 = 0x2c
  static let hyphen: UInt8 = 0x2d
  static let dot: UInt8 = 0x2e
  static let slash: UInt8 = 0x2f
  static let zero: UInt8 = 0x30
  static let colon: UInt8 = 0x3a
  static let semicolon: UInt8 = 0x3b
  static let equals: UInt8 = 0x3d
  static let question: UInt8 = 0x3f
  static let at: UInt8 = 0x40
  static let backslash: UInt8 = 0x5c

  // `isDigit`, `isLetter` and `lowercased` test a range with one comparison: the wrapping subtraction turns a byte
  // below the range into a large value. 0x41 is "A", 0x61 is "a", and setting bit 0x20 lowercases a letter.
  @inline(__always) static func isDigit(_ byte: UInt8) -> Bool { byte &- zero < 10 }
  @inline(__always) static func isLetter(_ byte: UInt8) -> Bool { (byte | 0x20) &- 0x61 < 26 }
  @inline(__always) static func isWhitespace(_ byte: UInt8) -> Bool { byte == space || byte == tab }
  @inline(__always) static func lowercased(_ byte: UInt8) -> UInt8 { byte &- 0x41 < 26 ? byte | 0x20 : byte }

  /// Returns whether `byte` is a token character (`tchar`), which is valid in methods, field names and parameters.
  @inline(__always)
  static func isToken(_ byte: UInt8) -> Bool {
    // These are bit sets of the valid characters: the first for ASCII codes 0 to 63, the second for 64 to 127.
    let mask: UInt64 = byte < 64 ? 0x03ff_6cfa_0000_0000 : 0x57ff_ffff_c7ff_fffe
    return byte < 128 && mask >> UInt64(byte & 63) & 1 == 1
  }

  /// Returns whether `byte` is valid in a field value: a visible character, space, tab or non-ASCII byte.
  @inline(__always)
  static func isFieldText(_ byte: UInt8) -> Bool { byte >= 0x20 && byte != 0x7f || byte == tab }

  /// Returns whether all bytes in `range` are valid in a field value. It tests eight bytes at a time for speed.
  static func areFieldText(_ span: Span<UInt8>, _ range: Range<Int>) -> Bool {
    let ones: UInt64 = 0x0101_0101_0101_0101
    var offset = range.lowerBound
    while offset &+ 8 <= range.upperBound {
      let word = span.bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt64.self)
      // The XOR turns each DEL into a zero byte. `suspects` combines the standard word-at-a-time tests for a byte below
      // 0x20 (in `word`) and for a zero byte (in `delete`). The first test also flags a tab, which is valid, so a
      // flagged word is checked byte by byte.
      let delete = word ^ (ones &* 0x7f)
      let suspects = (((word &- ones &* 0x20) & ~word) | ((delete &- ones) & ~delete)) & 0x8080_8080_8080_8080
      if suspects != 0 {
        for suspect in offset..<offset &+ 8 where !isFieldText(span[suspect]) { return false }
      }
      offset &+= 8
    }
    while offset < range.upperBound {
      guard isFieldText(span[offset]) else { return false }
      offset &+= 1
    }
    return true
  }

  /// Returns the value of a hexadecimal digit (`0-9`, `A-F` or `a-f`), or nil for any other byte.
  static func hexValue(_ byte: UInt8) -> UInt8? {
    switch byte {
    case 0x30...0x39: byte &- 0x30
    case 0x41...0x46: byte &- 0x37
    case 0x61...0x66: byte &- 0x57
    default: nil
    }
  }
}
