/// A SIMD check for whether a request target (path and query) is already normalized, as most are.
package enum RequestTarget {
  private typealias Bytes = SIMD16<UInt8>

  /// Returns whether the path and query, which begin at offset `start`, are already normalized. If so, the caller can
  /// skip parsing the URL. The check takes a few instructions per 16 bytes.
  ///
  /// The check is conservative: false means only that the URL must be parsed. A URL with a fragment always gives false.
  package static func isNormalized(_ url: UnsafeBufferPointer<UInt8>, from start: Int) -> Bool {
    // The caller owns the bytes and keeps them valid until this function returns.
    let bytes = UnsafeRawBufferPointer(url)
    guard bytes.count > 16 else { return isNormalized(short: url[start...]) }
    var offset = start
    while offset < bytes.count {
      // The last block is moved back so that it does not extend past the URL. It may then include bytes that were
      // already checked, or bytes before `start`. At worst, those extra bytes cause an unnecessary parse.
      let blockStart = min(offset, bytes.count - 16)
      let block = bytes.loadUnaligned(fromByteOffset: blockStart, as: Bytes.self)
      guard areNormalized(block, precededBy: bytes.loadUnaligned(fromByteOffset: blockStart - 1, as: Bytes.self)) else {
        return false
      }
      offset += 16
    }
    return true
  }

  /// Checks the path and query of a URL that is too short for 16-byte loads. They are padded to 16 bytes with `x`,
  /// which never needs parsing.
  private static func isNormalized(short rest: Slice<UnsafeBufferPointer<UInt8>>) -> Bool {
    var block = Bytes(repeating: UInt8(ascii: "x"))
    var before = Bytes(repeating: UInt8(ascii: "x"))
    for (offset, byte) in rest.enumerated() {
      block[offset] = byte
      if offset < 15 { before[offset + 1] = byte }
    }
    return areNormalized(block, precededBy: before)
  }

  /// Returns whether none of the 16 bytes needs the URL parser.
  ///
  /// - Parameter before: the same part of the URL shifted by one byte, so that `before[i]` is the byte that precedes
  ///   `bytes[i]`.
  @inline(__always)
  private static func areNormalized(_ bytes: Bytes, precededBy before: Bytes) -> Bool {
    func lanesEqual(_ character: Unicode.Scalar) -> SIMDMask<Bytes.MaskStorage> {
      bytes .== Bytes(repeating: UInt8(ascii: character))
    }
    // One comparison can find two characters that differ in a single bit, if that bit is set first. Setting bit 0 turns
    // `"` into `#`. Setting bit 1 turns `<` into `>`, `\` into `^`, and `}` into DEL.
    let withBit0Set = bytes | Bytes(repeating: 1)
    let withBit1Set = bytes | Bytes(repeating: 2)
    // This comparison matches spaces and control characters. It is signed, so it also matches non-ASCII bytes, which
    // are negative as `Int8`.
    var needsParsing = SIMD16<Int8>(truncatingIfNeeded: bytes) .<= SIMD16<Int8>(repeating: 0x20)
    needsParsing = needsParsing .| (withBit0Set .== Bytes(repeating: UInt8(ascii: "#")))
      .| (withBit1Set .== Bytes(repeating: UInt8(ascii: ">")))
    needsParsing = needsParsing .| (withBit1Set .== Bytes(repeating: UInt8(ascii: "^")))
      .| (withBit1Set .== Bytes(repeating: 0x7f))
    needsParsing = needsParsing .| lanesEqual("'") .| lanesEqual("`") .| lanesEqual("{")
    // A dot after a slash may start a `.` or `..` segment, which the parser must resolve. Names such as `.well-known`
    // match too, which only costs a full parse.
    needsParsing = needsParsing .| (lanesEqual(".") .& (before .== Bytes(repeating: UInt8(ascii: "/"))))
    let halves = unsafeBitCast(needsParsing, to: SIMD2<UInt64>.self)
    return halves.x | halves.y == 0
  }
}
