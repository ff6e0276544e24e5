/// Transcodes a file's bytes to UTF-8 incrementally, validates them, and removes a leading byte order mark.
struct TextReader: Sendable {
  private(set) var encoding: TextEncoding
  /// The bytes of an incomplete character or UTF-16 code unit at the end of the previous chunk.
  private var pending: [UInt8] = []
  /// The first half of a UTF-16 surrogate pair whose second half has not been read; 0 if there is none.
  private var highSurrogate: UInt32 = 0
  private var isAtStart = true
  /// The first byte that is invalid in the encoding. The text before it has been returned, and nothing after it is
  /// read.
  private(set) var invalidByte: UInt8?

  init(_ encoding: TextEncoding) { self.encoding = encoding }

  /// - Parameter isLast: whether this is the last chunk, in which case a truncated character is invalid.
  mutating func read(_ piece: ArraySlice<UInt8>, isLast: Bool = false) -> ArraySlice<UInt8> {
    guard invalidByte == nil else { return [] }
    var bytes = piece
    if !pending.isEmpty {
      bytes = (pending + piece)[...]
      pending = []
    }
    var text = decoded(bytes, isLast)
    if isAtStart, !text.isEmpty {
      isAtStart = false
      if text.starts(with: [0xef, 0xbb, 0xbf]) { text = text.dropFirst(3) }
    }
    return text
  }

  private mutating func decoded(_ bytes: ArraySlice<UInt8>, _ isLast: Bool) -> ArraySlice<UInt8> {
    switch encoding {
    case .utf8: return validatedUTF8(bytes, isLast)
    case .utf16(let isBigEndian): return utf16(bytes, isBigEndian, isLast)
    case .windows1252: return windows1252(bytes)
    case .undecided:
      guard let first = ASCIIRun.end(of: bytes) else { return bytes }
      let fromFirstNonASCII = bytes[first...]
      // The first non-ASCII character is cut off, so wait for the next chunk.
      if !isLast, fromFirstNonASCII.count < 4, UTF8Tail.length(of: fromFirstNonASCII) == fromFirstNonASCII.count {
        pending = Array(fromFirstNonASCII)
        return bytes[..<first]
      }
      // Only the first non-ASCII character decides, so that the result does not depend on how the input is chunked.
      let length = fromFirstNonASCII[first] >= 0xf0 ? 4 : fromFirstNonASCII[first] >= 0xe0 ? 3 : 2
      encoding = UTF8Tail.isValid(fromFirstNonASCII.prefix(length)) ? .utf8 : .windows1252
      return decoded(bytes, isLast)
    }
  }

  private mutating func validatedUTF8(_ bytes: ArraySlice<UInt8>, _ isLast: Bool) -> ArraySlice<UInt8> {
    guard ASCIIRun.end(of: bytes) != nil else { return bytes }
    let complete = isLast ? bytes : bytes.dropLast(UTF8Tail.length(of: bytes))
    do throws(UTF8.ValidationError) {
      _ = try UTF8Span(validating: complete.span)
      pending = Array(bytes[complete.endIndex...])
      return complete
    } catch {
      let index = complete.startIndex + error.byteOffsets.lowerBound
      invalidByte = complete[index]
      return complete[..<index]
    }
  }

  private mutating func windows1252(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    var text: [UInt8] = []
    text.reserveCapacity(bytes.count + bytes.count / 8)
    for byte in bytes {
      let scalar = WesternText.scalar(byte)
      if scalar == 0, byte != 0 {
        invalidByte = byte
        break
      }
      Self.append(scalar, to: &text)
    }
    return text[...]
  }

  private mutating func utf16(_ bytes: ArraySlice<UInt8>, _ isBigEndian: Bool, _ isLast: Bool) -> ArraySlice<UInt8> {
    var text: [UInt8] = []
    text.reserveCapacity(bytes.count)
    var index = bytes.startIndex
    while index + 1 < bytes.endIndex {
      let first = UInt32(bytes[index])
      let second = UInt32(bytes[index + 1])
      let unit = isBigEndian ? first << 8 | second : second << 8 | first
      // The cases: a high surrogate, the low surrogate that completes it, an unpaired surrogate, and any other unit.
      switch (unit & 0xfc00, highSurrogate) {
      case (0xd800, 0): highSurrogate = unit
      case (0xdc00, 1...):
        Self.append(0x10000 + (highSurrogate & 0x3ff) << 10 + (unit & 0x3ff), to: &text)
        highSurrogate = 0
      case (0xd800, _), (0xdc00, _), (_, 1...):
        invalidByte = bytes[index]
        return text[...]
      default: Self.append(unit, to: &text)
      }
      index += 2
    }
    pending = Array(bytes[index...])
    if isLast, !pending.isEmpty || highSurrogate != 0 { invalidByte = pending.first ?? UInt8(highSurrogate >> 8) }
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
    var index = 0
    while index &+ 8 <= span.count {
      guard span.bytes.unsafeLoadUnaligned(fromByteOffset: index, as: UInt64.self) & 0x8080_8080_8080_8080 == 0 else {
        break
      }
      index &+= 8
    }
    while index < span.count {
      if span[index] >= 0x80 { return bytes.startIndex + index }
      index &+= 1
    }
    return nil
  }
}
