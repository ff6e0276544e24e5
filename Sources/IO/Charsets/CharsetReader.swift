internal import Glibc

/// A decoder that converts a buffer in a known encoding to UTF-8, one chunk at a time, following the WHATWG Encoding
/// Standard. Invalid and unmapped sequences become U+FFFD.
package struct CharsetReader {
  package let bytes: [UInt8]
  private let charset: Charset
  private let pairs: PairTable?
  var place: Int
  package private(set) var text: [UInt8] = []
  /// The number of replacement characters (U+FFFD) written so far.
  package private(set) var flaws = 0
  /// Whether the input contained a NUL character, which indicates binary data rather than text.
  package private(set) var hasNull = false
  /// The ISO-2022-JP decoder state, which applies until the next escape sequence.
  var mail = MailMode.latin

  /// Creates a decoder that starts at the offset `start`. Returns nil if the C library has no table for the encoding.
  package init?(_ bytes: [UInt8], from start: Int, in charset: Charset) {
    (self.bytes, place, self.charset) = (bytes, start, charset)
    if case .pairs(let charset) = charset {
      guard let table = PairTable.of(charset) else { return nil }
      pairs = table
    } else {
      pairs = nil
    }
  }

  package var isAtEnd: Bool { place >= bytes.count }

  /// Decodes about `count` more bytes and appends the result to `text`.
  package mutating func read(_ count: Int) {
    let end = place + min(bytes.count - place, count)
    if charset == .utf8 { return readUTF8(to: end) }
    // The last character may extend up to three bytes past `end`, and each input byte yields at most three bytes of
    // UTF-8.
    text += [UInt8](unsafeUninitializedCapacity: (end - place + 4) * 3) { memory, used in
      // Guarded by: the capacity, which is never 0, so the base address is not nil.
      var output = UTF8Output(memory.baseAddress!)
      switch charset {
      case .utf8: break
      case .utf16(let isBigEndian): readUTF16(to: end, isBigEndian, into: &output)
      case .utf32(let isBigEndian): readUTF32(to: end, isBigEndian, into: &output)
      case .letters(let letters): readLetters(to: end, letters, into: &output)
      case .pairs(let charset):
        guard let pairs else { preconditionFailure("a charset has no table") }
        lookForNull(to: end)
        if charset == .japaneseMail {
          readMail(to: end, pairs, into: &output)
        } else {
          readPairs(to: end, charset, pairs, into: &output)
        }
      }
      used = output.count
      flaws += output.flaws
    }
  }

  private mutating func lookForNull(to end: Int) {
    guard !hasNull, place < end else { return }
    // Guarded by: the check above that the range is not empty, so the base address is not nil.
    hasNull = bytes[place..<end].withUnsafeBytes { memchr($0.baseAddress!, 0, $0.count) != nil }
  }

  private mutating func readLetters(to end: Int, _ letters: [UInt16], into output: inout UTF8Output) {
    lookForNull(to: end)
    let letters = letters.span
    for byte in bytes[place..<end] {
      if byte < 0x80 { output.append(ascii: byte) } else { output.append(UInt32(letters[Int(byte & 0x7f)])) }
    }
    place = end
  }

  // MARK: Unicode encodings

  private mutating func readUTF8(to end: Int) {
    lookForNull(to: end)
    var end = end
    // Move the end back to a character boundary. A character has at most three continuation bytes.
    for _ in 0..<3 where end < bytes.count && end > place + 1 && bytes[end] & 0xc0 == 0x80 { end -= 1 }
    let piece = String(decoding: bytes[place..<end], as: UTF8.self)
    var next = text.count
    text += piece.utf8
    place = end
    while next + 2 < text.count {
      if text[next] == 0xef, text[next + 1] == 0xbf, text[next + 2] == 0xbd { flaws += 1 }
      next += 1
    }
  }

  private mutating func readUTF16(to end: Int, _ isBigEndian: Bool, into output: inout UTF8Output) {
    let input = self.bytes
    let bytes = input.span
    func unit(_ place: Int) -> UInt32 {
      let unit = bytes.bytes.unsafeLoadUnaligned(fromByteOffset: place, as: UInt16.self)
      return UInt32(isBigEndian ? UInt16(bigEndian: unit) : UInt16(littleEndian: unit))
    }
    while place < end {
      guard place + 1 < bytes.count else {
        place += 1
        return output.flaw()
      }
      let first = unit(place)
      place += 2
      if first == 0 { hasNull = true }
      guard first & 0xf800 == 0xd800 else {
        output.append(first)
        continue
      }
      let second = place + 1 < bytes.count ? unit(place) : 0
      if first < 0xdc00, second & 0xfc00 == 0xdc00 {
        output.append(0x1_0000 + (first & 0x3ff) << 10 + second & 0x3ff)
        place += 2
      } else {
        output.flaw()
      }
    }
  }

  private mutating func readUTF32(to end: Int, _ isBigEndian: Bool, into output: inout UTF8Output) {
    let input = self.bytes
    let bytes = input.span
    while place < end {
      guard place + 3 < bytes.count else {
        place = bytes.count
        return output.flaw()
      }
      let word = bytes.bytes.unsafeLoadUnaligned(fromByteOffset: place, as: UInt32.self)
      let character = isBigEndian ? UInt32(bigEndian: word) : UInt32(littleEndian: word)
      if Unicode.Scalar(character) == nil { output.flaw() } else { output.append(character) }
      place += 4
    }
  }
}
