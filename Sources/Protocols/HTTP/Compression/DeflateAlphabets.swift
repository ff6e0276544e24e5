/// The literal/length, distance and code length alphabets of DEFLATE (RFC 1951, section 3.2.5).
enum DeflateAlphabets {
  /// The number of valid literal/length symbols. The fixed Huffman code also assigns codes to 286 and 287, which are
  /// invalid.
  static let literalCount = 286
  /// The number of valid distance symbols. The fixed Huffman code also assigns codes to 30 and 31, which are invalid.
  static let distanceCount = 30

  /// The literal/length alphabet, as one table entry per symbol (see `PrefixCode` for the bit layout): 256 literals,
  /// the end-of-block symbol, 29 symbols for the match lengths 3 to 258, and two invalid symbols.
  ///
  /// Guarded by: immutability. It is never freed.
  nonisolated(unsafe) static let literals = PrefixCode.Alphabet(
    (0..<256).map { PrefixCode.literal | $0 << 16 } + [PrefixCode.exception | PrefixCode.endOfBlock]
      + ranges(from: 3, extraBits: lengthExtraBits) + [258 << 16, PrefixCode.exception, PrefixCode.exception],
    rootBits: 11)
  /// The distance alphabet: 30 symbols that each stand for a range of match distances, together covering 1 to 32,768,
  /// and two invalid symbols.
  ///
  /// Guarded by: immutability. It is never freed.
  nonisolated(unsafe) static let distances = PrefixCode.Alphabet(
    ranges(from: 1, extraBits: (0..<30).map { $0 < 4 ? 0 : $0 / 2 - 1 }) + [
      PrefixCode.exception, PrefixCode.exception,
    ],
    rootBits: 8)
  /// The code length alphabet, in which a dynamic block encodes its code lengths (RFC 1951, section 3.2.7).
  ///
  /// Guarded by: immutability. It is never freed.
  nonisolated(unsafe) static let codeLengths = PrefixCode.Alphabet(
    (0..<19).map { PrefixCode.literal | $0 << 16 }, rootBits: 7)

  /// The fixed Huffman codes (section 3.2.6).
  ///
  /// Guarded by: immutability. The tables are never freed.
  nonisolated(unsafe) static let fixed: (literals: PrefixCode, distances: PrefixCode) = {
    let lengths: [UInt8] =
      Array(repeating: 8, count: 144) + Array(repeating: 9, count: 112) + Array(repeating: 7, count: 24)
      + Array(repeating: 8, count: 8)
    return (code(lengths, literals), code([UInt8](repeating: 5, count: 32), distances))
  }()

  private static func code(_ lengths: [UInt8], _ alphabet: PrefixCode.Alphabet) -> PrefixCode {
    let sorted = UnsafeMutablePointer<UInt16>.allocate(capacity: lengths.count)
    defer { sorted.deallocate() }
    let table = UnsafeMutablePointer<UInt32>.allocate(capacity: alphabet.capacity)
    return lengths.withUnsafeBufferPointer { lengths in
      do throws(InflateError) {
        return try PrefixCode(lengths.baseAddress!, lengths.count, alphabet, in: table, sorted: sorted)
      } catch { preconditionFailure("the fixed codes are no prefix codes") }
    }
  }

  /// The number of extra bits for each length symbol from 257 to 284. The last length symbol, 285, is not listed: it
  /// has no extra bits and always means a length of 258.
  private static let lengthExtraBits: [UInt32] = (0..<28).map { $0 < 8 ? 0 : $0 / 4 - 1 }

  /// Returns one table entry (base value and extra bit count) for each element of `extraBits`. The entries describe
  /// adjacent ranges of values, and the first range starts at `first`. A range with n extra bits covers 2^n values.
  private static func ranges(from first: UInt32, extraBits: [UInt32]) -> [UInt32] {
    var base = first
    return extraBits.map { extra in
      defer { base += 1 << extra }
      return base << 16 | extra
    }
  }
}
