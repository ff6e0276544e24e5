/// The alphabets of DEFLATE: RFC 1951, section 3.2.5.
enum DeflateAlphabets {
  /// The symbols that may have codes in a block; two more of each have one in the fixed code, and mean nothing.
  static let literalCount = 286
  static let distanceCount = 30

  // Guarded by: never changed, and never freed.
  nonisolated(unsafe) static let literals = PrefixCode.Alphabet(
    (0..<256).map { PrefixCode.literal | $0 << 16 } + [PrefixCode.exception | PrefixCode.endOfBlock]
      + ranges(from: 3, extraBits: lengthExtraBits) + [258 << 16, PrefixCode.exception, PrefixCode.exception],
    rootBits: 11)
  nonisolated(unsafe) static let distances = PrefixCode.Alphabet(
    ranges(from: 1, extraBits: (0..<30).map { $0 < 4 ? 0 : $0 / 2 - 1 }) + [
      PrefixCode.exception, PrefixCode.exception,
    ],
    rootBits: 8)
  /// Of the code in which a block's code lengths are written: RFC 1951, section 3.2.7.
  nonisolated(unsafe) static let codeLengths = PrefixCode.Alphabet(
    (0..<19).map { PrefixCode.literal | $0 << 16 }, rootBits: 7)

  /// The codes of a block with fixed ones: section 3.2.6.
  ///
  /// Guarded by: never changed, and never freed.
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
      do throws(InflateFlaw) {
        return try PrefixCode(lengths.baseAddress!, lengths.count, alphabet, in: table, sorted: sorted)
      } catch { preconditionFailure("the fixed codes are no prefix codes") }
    }
  }

  /// Of all lengths but the last, which stands for 258 alone.
  private static let lengthExtraBits: [UInt32] = (0..<28).map { $0 < 8 ? 0 : $0 / 4 - 1 }

  /// Ranges one behind the other, each as large as its extra bits can tell.
  private static func ranges(from first: UInt32, extraBits: [UInt32]) -> [UInt32] {
    var base = first
    return extraBits.map { extra in
      defer { base += 1 << extra }
      return base << 16 | extra
    }
  }
}
