/// The path and query of a request, which are mostly normalized already.
package enum RequestTarget {
  private typealias Bytes = SIMD16<UInt8>

  /// Whether path and query from `start` on need no change, so that most URLs are never parsed: a few instructions
  /// for sixteen bytes at a time. False where it takes a closer look to say so; for each fragment, too.
  package static func isNormalized(_ url: UnsafeBufferPointer<UInt8>, from start: Int) -> Bool {
    // Guarded by: the caller, whose bytes they are until this returns.
    let bytes = UnsafeRawBufferPointer(url)
    guard bytes.count > 16 else { return isNormalized(short: url[start...]) }
    var place = start
    while place < bytes.count {
      // The last sixteen overlap with what was looked at, or with the host.
      let next = min(place, bytes.count - 16)
      let these = bytes.loadUnaligned(fromByteOffset: next, as: Bytes.self)
      guard areNormalized(these, behind: bytes.loadUnaligned(fromByteOffset: next - 1, as: Bytes.self)) else {
        return false
      }
      place += 16
    }
    return true
  }

  private static func isNormalized(short rest: Slice<UnsafeBufferPointer<UInt8>>) -> Bool {
    var (these, before) = (Bytes(repeating: UInt8(ascii: "x")), Bytes(repeating: UInt8(ascii: "x")))
    for (place, byte) in rest.enumerated() {
      these[place] = byte
      if place < 15 { before[place + 1] = byte }
    }
    return areNormalized(these, behind: before)
  }

  /// - Parameter before: the bytes one place in front of each.
  @inline(__always)
  private static func areNormalized(_ bytes: Bytes, behind before: Bytes) -> Bool {
    func any(_ character: Unicode.Scalar) -> SIMDMask<Bytes.MaskStorage> {
      bytes .== Bytes(repeating: UInt8(ascii: character))
    }
    // Each of these pairs differs by one bit: " and #, < and >, \ and ^, } and the delete character.
    let (one, two) = (bytes | Bytes(repeating: 1), bytes | Bytes(repeating: 2))
    // Blanks, control characters and, being negative here, all beyond ASCII.
    var odd = SIMD16<Int8>(truncatingIfNeeded: bytes) .<= SIMD16<Int8>(repeating: 0x20)
    odd = odd .| (one .== Bytes(repeating: UInt8(ascii: "#"))) .| (two .== Bytes(repeating: UInt8(ascii: ">")))
    odd = odd .| (two .== Bytes(repeating: UInt8(ascii: "^"))) .| (two .== Bytes(repeating: 0x7f))
    odd = odd .| any("'") .| any("`") .| any("{")
    // A dot segment, or the name of a hidden file.
    odd = odd .| (any(".") .& (before .== Bytes(repeating: UInt8(ascii: "/"))))
    let halves = unsafeBitCast(odd, to: SIMD2<UInt64>.self)
    return halves.x | halves.y == 0
  }
}
