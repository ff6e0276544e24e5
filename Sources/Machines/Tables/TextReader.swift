/// Transcodes a file's bytes to UTF-8 incrementally, validates them, and removes a leading byte order mark.
struct TextReader: Sendable {
  private(set) var coding: TextCoding
  /// The bytes of an incomplete character or UTF-16 code unit at the end of the previous chunk.
  private var rest: [UInt8] = []
  private var highSurrogate: UInt32 = 0
  private var isAtStart = true
  /// The first byte that is invalid in the encoding. The text before it has been returned, and nothing after it is
  /// read.
  private(set) var flaw: UInt8?

  init(_ coding: TextCoding) { self.coding = coding }

  /// - Parameter isLast: whether this is the last chunk, in which case a truncated character is invalid.
  mutating func read(_ piece: ArraySlice<UInt8>, isLast: Bool = false) -> ArraySlice<UInt8> {
    guard flaw == nil else { return [] }
    var bytes = piece
    if !rest.isEmpty {
      bytes = (rest + piece)[...]
      rest = []
    }
    var text = decoded(bytes, isLast)
    if isAtStart, !text.isEmpty {
      isAtStart = false
      if text.starts(with: [0xef, 0xbb, 0xbf]) { text = text.dropFirst(3) }
    }
    return text
  }

  private mutating func decoded(_ bytes: ArraySlice<UInt8>, _ isLast: Bool) -> ArraySlice<UInt8> {
    switch coding {
    case .utf8: return checked(bytes, isLast)
    case .utf16(let isBigEndian): return utf16(bytes, isBigEndian, isLast)
    case .windows1252: return western(bytes)
    case .undecided:
      guard let first = ASCIIRun.end(of: bytes) else { return bytes }
      let letters = bytes[first...]
      if !isLast, letters.count < 4, UTF8Tail.length(of: letters) == letters.count {
        rest = Array(letters)
        return bytes[..<first]
      }
      // Only the first non-ASCII character decides, so that the result does not depend on how the input is chunked.
      let length = letters[first] >= 0xf0 ? 4 : letters[first] >= 0xe0 ? 3 : 2
      coding = UTF8Tail.isValid(letters.prefix(length)) ? .utf8 : .windows1252
      return decoded(bytes, isLast)
    }
  }

  private mutating func checked(_ bytes: ArraySlice<UInt8>, _ isLast: Bool) -> ArraySlice<UInt8> {
    guard ASCIIRun.end(of: bytes) != nil else { return bytes }
    let whole = isLast ? bytes : bytes.dropLast(UTF8Tail.length(of: bytes))
    do throws(UTF8.ValidationError) {
      _ = try UTF8Span(validating: whole.span)
      rest = Array(bytes[whole.endIndex...])
      return whole
    } catch {
      let place = whole.startIndex + error.byteOffsets.lowerBound
      flaw = whole[place]
      return whole[..<place]
    }
  }

  private mutating func western(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    var text: [UInt8] = []
    text.reserveCapacity(bytes.count + bytes.count / 8)
    for byte in bytes {
      let scalar = WesternText.scalar(byte)
      if scalar == 0, byte != 0 {
        flaw = byte
        break
      }
      Self.append(scalar, to: &text)
    }
    return text[...]
  }

  private mutating func utf16(_ bytes: ArraySlice<UInt8>, _ isBigEndian: Bool, _ isLast: Bool) -> ArraySlice<UInt8> {
    var text: [UInt8] = []
    text.reserveCapacity(bytes.count)
    var place = bytes.startIndex
    while place + 1 < bytes.endIndex {
      let (first, second) = (UInt32(bytes[place]), UInt32(bytes[place + 1]))
      let unit = isBigEndian ? first << 8 | second : second << 8 | first
      switch (unit & 0xfc00, highSurrogate) {
      case (0xd800, 0): highSurrogate = unit
      case (0xdc00, 1...):
        Self.append(0x10000 + (highSurrogate & 0x3ff) << 10 + (unit & 0x3ff), to: &text)
        highSurrogate = 0
      case (0xd800, _), (0xdc00, _), (_, 1...):
        flaw = bytes[place]
        return text[...]
      default: Self.append(unit, to: &text)
      }
      place += 2
    }
    rest = Array(bytes[place...])
    if isLast, !rest.isEmpty || highSurrogate != 0 { flaw = rest.first ?? UInt8(highSurrogate >> 8) }
    return text[...]
  }

  @inline(__always)
  private static func append(_ scalar: UInt32, to text: inout [UInt8]) {
    switch scalar {
    case ..<0x80: text.append(UInt8(scalar))
    case ..<0x800: text += [UInt8(0xc0 | scalar >> 6), UInt8(0x80 | scalar & 0x3f)]
    case ..<0x10000:
      text += [UInt8(0xe0 | scalar >> 12), UInt8(0x80 | scalar >> 6 & 0x3f), UInt8(0x80 | scalar & 0x3f)]
    default:
      text += [UInt8(0xf0 | scalar >> 18), UInt8(0x80 | scalar >> 12 & 0x3f)]
      text += [UInt8(0x80 | scalar >> 6 & 0x3f), UInt8(0x80 | scalar & 0x3f)]
    }
  }
}

/// Scans ASCII text eight bytes at a time, because most files contain little else.
enum ASCIIRun {
  /// The index of the first non-ASCII byte, or nil if there is none.
  static func end(of bytes: ArraySlice<UInt8>) -> Int? {
    let span = bytes.span
    var place = 0
    while place &+ 8 <= span.count {
      guard span.bytes.unsafeLoadUnaligned(fromByteOffset: place, as: UInt64.self) & 0x8080_8080_8080_8080 == 0 else {
        break
      }
      place &+= 8
    }
    while place < span.count {
      if span[place] >= 0x80 { return bytes.startIndex + place }
      place &+= 1
    }
    return nil
  }
}
