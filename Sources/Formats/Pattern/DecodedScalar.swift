/// A Unicode scalar decoded from UTF-8, with its length in bytes.
///
/// Each byte that is not part of a well-formed sequence (table 3-7 of the Unicode Standard) decodes to one U+FFFD, so
/// any input can be searched.
struct DecodedScalar {
  /// U+FFFD, the replacement character.
  static let replacement: UInt32 = 0xfffd

  let scalar: UInt32
  let length: Int

  /// Decodes the scalar that starts at `offset`, which must be less than `bytes.count`.
  @inline(__always)
  static func after(_ offset: Int, in bytes: Span<UInt8>) -> DecodedScalar {
    let first = bytes[offset]
    return first < 0x80 ? DecodedScalar(scalar: UInt32(first), length: 1) : multibyte(offset, bytes)
  }

  /// Returns the scalar whose last byte is just before `offset`, or nil if `offset` is 0.
  static func before(_ offset: Int, in bytes: Span<UInt8>) -> UInt32? {
    guard offset > 0 else { return nil }
    // Search backward for the first byte of the sequence, skipping continuation bytes (`10xxxxxx`).
    for start in stride(from: offset - 1, through: max(0, offset - 4), by: -1) where bytes[start] & 0xc0 != 0x80 {
      let decoded = after(start, in: bytes)
      return start + decoded.length == offset ? decoded.scalar : replacement
    }
    return replacement
  }

  private static func multibyte(_ offset: Int, _ bytes: Span<UInt8>) -> DecodedScalar {
    let first = UInt32(bytes[offset])
    // The lead byte gives the length. A value below `minimum` would fit in fewer bytes and is an overlong encoding.
    let (length, minimum): (Int, UInt32) =
      switch first {
      case 0xc2...0xdf: (2, 0x80)
      case 0xe0...0xef: (3, 0x800)
      case 0xf0...0xf4: (4, 0x1_0000)
      default: (1, 0)
      }
    guard length > 1, offset + length <= bytes.count else { return DecodedScalar(scalar: replacement, length: 1) }
    // The lead byte holds the top `7 - length` bits, and each continuation byte (`10xxxxxx`) holds six more.
    var scalar = first & (0xff >> UInt32(length + 1))
    for step in 1..<length {
      let byte = bytes[offset + step]
      guard byte & 0xc0 == 0x80 else { return DecodedScalar(scalar: replacement, length: 1) }
      scalar = scalar << 6 | UInt32(byte & 0x3f)
    }
    guard scalar >= minimum, Unicode.Scalar(scalar) != nil else { return DecodedScalar(scalar: replacement, length: 1) }
    return DecodedScalar(scalar: scalar, length: length)
  }
}
