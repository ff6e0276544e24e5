/// A SIMD check for whether a request target (path and query) is already normalized, as most are.
package enum RequestTarget {
  private typealias Bytes = SIMD16<UInt8>

  /// Returns whether the path and query, which begin at offset `start`, are already normalized. If so, the caller can
  /// skip parsing the URL. The check takes a few instructions per 16 bytes. It is conservative: it returns false if
  /// only the full parser can decide, and for any URL with a fragment.
  package static func isNormalized(_ url: UnsafeBufferPointer<UInt8>, from start: Int) -> Bool {
    // Guarded by: the caller, which owns the bytes and keeps them valid until this function returns.
    let bytes = UnsafeRawBufferPointer(url)
    guard bytes.count > 16 else { return isNormalized(short: url[start...]) }
    var offset = start
    while offset < bytes.count {
      // The last block is moved back so that it ends with the URL. It may then overlap bytes that were already checked,
      // or the host, which can only make the check more conservative.
      let blockStart = min(offset, bytes.count - 16)
      let block = bytes.loadUnaligned(fromByteOffset: blockStart, as: Bytes.self)
      guard areNormalized(block, precededBy: bytes.loadUnaligned(fromByteOffset: blockStart - 1, as: Bytes.self)) else {
        return false
      }
      offset += 16
    }
    return true
  }

  /// Checks the path and query of a URL that is too short for 16-byte loads, by padding them with a harmless letter.
  private static func isNormalized(short rest: Slice<UnsafeBufferPointer<UInt8>>) -> Bool {
    var block = Bytes(repeating: UInt8(ascii: "x"))
    var before = Bytes(repeating: UInt8(ascii: "x"))
    for (offset, byte) in rest.enumerated() {
      block[offset] = byte
      if offset < 15 { before[offset + 1] = byte }
    }
    return areNormalized(block, precededBy: before)
  }

  /// Returns whether none of the 16 bytes needs the full parser.
  ///
  /// - Parameter before: the byte that precedes each lane of `bytes` in the URL.
  @inline(__always)
  private static func areNormalized(_ bytes: Bytes, precededBy before: Bytes) -> Bool {
    func lanesEqual(_ character: Unicode.Scalar) -> SIMDMask<Bytes.MaskStorage> {
      bytes .== Bytes(repeating: UInt8(ascii: character))
    }
    // Each of these pairs differs in one bit, so after setting that bit, one comparison finds both characters. Bit 0
    // merges " with #. Bit 1 merges < with >, \ with ^, and } with DEL.
    let withBit0Set = bytes | Bytes(repeating: 1)
    let withBit1Set = bytes | Bytes(repeating: 2)
    // The signed comparison matches spaces, control characters and non-ASCII bytes, which are negative.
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
