internal import Glibc

/// A decoder that converts a buffer in a known encoding to UTF-8, following the WHATWG Encoding Standard. Each call to
/// `read` decodes the next part of the buffer. Invalid and unmapped sequences become U+FFFD.
package struct CharsetReader {
  /// The input.
  package let bytes: [UInt8]
  private let charset: Charset
  private let doubleByteTable: DoubleByteTable?
  /// The offset in `bytes` of the next byte to decode.
  var offset: Int
  /// The UTF-8 output so far.
  package private(set) var text: [UInt8] = []
  /// The number of replacement characters (U+FFFD) written so far.
  package private(set) var replacementCount = 0
  /// Whether the input decoded so far contains a NUL character, which indicates binary data rather than text. Always
  /// false for UTF-32, which is not checked.
  package private(set) var hasNull = false
  /// The ISO-2022-JP decoder state, which applies until the next escape sequence.
  var iso2022JPState = ISO2022JPState.ascii

  /// Creates a decoder that starts at the offset `start`. Returns nil for a multi-byte encoding that the C library's
  /// `iconv` does not support, because the decoding table (`DoubleByteTable`) is built with `iconv`.
  package init?(_ bytes: [UInt8], from start: Int, in charset: Charset) {
    self.bytes = bytes
    offset = start
    self.charset = charset
    if case .multiByte(let charset) = charset {
      guard let table = DoubleByteTable.of(charset) else { return nil }
      doubleByteTable = table
    } else {
      doubleByteTable = nil
    }
  }

  package var isAtEnd: Bool { offset >= bytes.count }

  /// Decodes the next `count` bytes and appends the result to `text`. It may consume up to three bytes more or fewer
  /// than `count`, to stop at a character boundary.
  package mutating func read(_ count: Int) {
    let end = offset + min(bytes.count - offset, count)
    if charset == .utf8 { return readUTF8(to: end) }
    // The last character may extend up to three bytes past `end`, and each input byte yields at most three bytes of
    // UTF-8.
    text += [UInt8](unsafeUninitializedCapacity: (end - offset + 4) * 3) { memory, used in
      // The capacity is never 0, so the base address is not nil.
      var output = UTF8Output(memory.baseAddress!)
      switch charset {
      case .utf8: break
      case .utf16(let isBigEndian): readUTF16(to: end, isBigEndian, into: &output)
      case .utf32(let isBigEndian): readUTF32(to: end, isBigEndian, into: &output)
      case .singleByte(let codePoints): readSingleByte(to: end, codePoints, into: &output)
      case .multiByte(let charset):
        guard let doubleByteTable else { preconditionFailure("a charset has no table") }
        scanForNull(to: end)
        if charset == .iso2022JP {
          readISO2022JP(to: end, doubleByteTable, into: &output)
        } else {
          readMultiByte(to: end, charset, doubleByteTable, into: &output)
        }
      }
      used = output.count
      replacementCount += output.replacementCount
    }
  }

  private mutating func scanForNull(to end: Int) {
    guard !hasNull, offset < end else { return }
    // The guard above ensures that the range is not empty, so the base address is not nil.
    hasNull = bytes[offset..<end].withUnsafeBytes { memchr($0.baseAddress!, 0, $0.count) != nil }
  }

  private mutating func readSingleByte(to end: Int, _ codePoints: [UInt16], into output: inout UTF8Output) {
    scanForNull(to: end)
    let codePoints = codePoints.span
    for byte in bytes[offset..<end] {
      if byte < 0x80 { output.append(ascii: byte) } else { output.append(UInt32(codePoints[Int(byte & 0x7f)])) }
    }
    offset = end
  }

  // MARK: Unicode encodings

  private mutating func readUTF8(to end: Int) {
    scanForNull(to: end)
    var end = end
    // Move the end back to a character boundary. A character has at most three continuation bytes.
    for _ in 0..<3 where end < bytes.count && end > offset + 1 && bytes[end] & 0xc0 == 0x80 { end -= 1 }
    let chunk = String(decoding: bytes[offset..<end], as: UTF8.self)
    var next = text.count
    text += chunk.utf8
    offset = end
    // Count the replacement characters in the new output. U+FFFD is EF BF BD in UTF-8.
    while next + 2 < text.count {
      if text[next] == 0xef, text[next + 1] == 0xbf, text[next + 2] == 0xbd { replacementCount += 1 }
      next += 1
    }
  }

  private mutating func readUTF16(to end: Int, _ isBigEndian: Bool, into output: inout UTF8Output) {
    let input = self.bytes
    let bytes = input.span
    func unit(_ offset: Int) -> UInt32 {
      let unit = bytes.bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt16.self)
      return UInt32(isBigEndian ? UInt16(bigEndian: unit) : UInt16(littleEndian: unit))
    }
    while offset < end {
      guard offset + 1 < bytes.count else {
        offset += 1
        return output.appendReplacement()
      }
      let first = unit(offset)
      offset += 2
      if first == 0 { hasNull = true }
      // A code unit outside 0xD800 to 0xDFFF is not a surrogate and is a character by itself.
      guard first & 0xf800 == 0xd800 else {
        output.append(first)
        continue
      }
      let second = offset + 1 < bytes.count ? unit(offset) : 0
      // A high surrogate (below 0xDC00) and a low surrogate each supply 10 bits. An unpaired surrogate is invalid.
      if first < 0xdc00, second & 0xfc00 == 0xdc00 {
        output.append(0x1_0000 + (first & 0x3ff) << 10 + second & 0x3ff)
        offset += 2
      } else {
        output.appendReplacement()
      }
    }
  }

  private mutating func readUTF32(to end: Int, _ isBigEndian: Bool, into output: inout UTF8Output) {
    let input = self.bytes
    let bytes = input.span
    while offset < end {
      guard offset + 3 < bytes.count else {
        offset = bytes.count
        return output.appendReplacement()
      }
      let word = bytes.bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt32.self)
      let character = isBigEndian ? UInt32(bigEndian: word) : UInt32(littleEndian: word)
      if Unicode.Scalar(character) == nil { output.appendReplacement() } else { output.append(character) }
      offset += 4
    }
  }
}
