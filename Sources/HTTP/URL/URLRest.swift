/// What stands behind a URL's host: path, query and fragment, with all that it does not hold percent-encoded.
package enum URLRest {
  static func settled(_ written: ArraySlice<UInt8>) -> [UInt8] {
    let parts = split(written)
    var bytes: [UInt8] = []
    bytes.reserveCapacity(written.count + 16)
    URLPart.path.append(withoutDots(parts.path), to: &bytes)
    URLPart.query.append(parts.query, to: &bytes)
    URLPart.fragment.append(parts.fragment, to: &bytes)
    return bytes
  }

  /// The query with its `?`, the fragment with its `#`.
  static func split(
    _ rest: ArraySlice<UInt8>
  ) -> (path: ArraySlice<UInt8>, query: ArraySlice<UInt8>, fragment: ArraySlice<UInt8>) {
    let hash = rest.firstIndex(of: UInt8(ascii: "#")) ?? rest.endIndex
    let question = rest[..<hash].firstIndex(of: Octet.question) ?? hash
    return (rest[..<question], rest[question..<hash], rest[hash...])
  }

  /// With the slashes that browsers make of backslashes, and without `.` and `..`, RFC 3986, section 5.2.4.
  private static func withoutDots(_ path: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    let isSettled = !zip(path, path.dropFirst()).contains { $0 == Octet.slash && $1 == Octet.dot }
    if isSettled, path.first == Octet.slash, !path.contains(Octet.backslash) { return path }
    let segments = path.split(omittingEmptySubsequences: false, whereSeparator: WrittenURL.isSlash).dropFirst()
    var kept: [UInt8] = []
    kept.reserveCapacity(path.count)
    for segment in segments {
      let isUp = segment.elementsEqual("..".utf8)
      guard isUp || segment.elementsEqual(".".utf8) else {
        kept.append(Octet.slash)
        kept += segment
        continue
      }
      if isUp, let parent = kept.lastIndex(of: Octet.slash) { kept.removeSubrange(parent...) }
      // What ends with dots is a folder.
      if segment.endIndex == path.endIndex { kept.append(Octet.slash) }
    }
    return kept[...]
  }
}

// MARK: What mostly is settled already

extension URLRest {
  private typealias Bytes = SIMD16<UInt8>

  /// Whether path and query behind `start` need no change, so that most URLs are never taken apart: a few instructions
  /// for sixteen bytes at a time. False where it takes a closer look to say so; for each fragment, too.
  package static func isSettled(_ url: UnsafeBufferPointer<UInt8>, from start: Int) -> Bool {
    // Guarded by: the caller, whose bytes they are until this returns.
    let bytes = UnsafeRawBufferPointer(url)
    guard bytes.count > 16 else { return isSettled(short: url[start...]) }
    var place = start
    while place < bytes.count {
      // The last sixteen overlap with what was looked at, or with the host.
      let next = min(place, bytes.count - 16)
      let these = bytes.loadUnaligned(fromByteOffset: next, as: Bytes.self)
      guard areSettled(these, behind: bytes.loadUnaligned(fromByteOffset: next - 1, as: Bytes.self)) else {
        return false
      }
      place += 16
    }
    return true
  }

  private static func isSettled(short rest: Slice<UnsafeBufferPointer<UInt8>>) -> Bool {
    var (these, before) = (Bytes(repeating: UInt8(ascii: "x")), Bytes(repeating: UInt8(ascii: "x")))
    for (place, byte) in rest.enumerated() {
      these[place] = byte
      if place < 15 { before[place + 1] = byte }
    }
    return areSettled(these, behind: before)
  }

  /// - Parameter before: the bytes one place in front of each.
  @inline(__always)
  private static func areSettled(_ bytes: Bytes, behind before: Bytes) -> Bool {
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
