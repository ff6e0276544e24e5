/// A bitmap of the 128 ASCII characters. It is the fast path for character classes, since most text is ASCII.
struct ASCIISet: Sendable {
  /// The bits for code points 0 to 63 (`low`) and 64 to 127 (`high`).
  private(set) var words: (low: UInt64, high: UInt64) = (0, 0)

  /// Creates the set of the ASCII characters that belong to any of `classes`, which are Perl classes such as `\d`.
  init(_ classes: PerlClassBits) {
    guard !classes.isEmpty else { return }
    for scalar: UInt32 in 0..<0x80 where !classes.isDisjoint(with: PerlClassBits(of: scalar)) {
      insert(scalar...scalar)
    }
  }

  /// Adds the code points in `range`. Those above 127 are ignored.
  mutating func insert(_ range: ClosedRange<UInt32>) {
    words.low |= Self.mask(from: Int(range.lowerBound), through: Int(range.upperBound))
    words.high |= Self.mask(from: Int(range.lowerBound) - 64, through: Int(range.upperBound) - 64)
  }

  /// Adds the opposite case of every letter in the set.
  mutating func insertOtherCases() {
    // `A` to `Z` (65 to 90) are bits 1 to 26 of the high word. Each lowercase letter is 32 bits above its capital.
    let capitals = Self.mask(from: 1, through: 26)
    words.high |= (words.high & capitals) << 32 | (words.high & capitals << 32) >> 32
  }

  mutating func invert() { words = (~words.low, ~words.high) }

  /// Returns whether the set contains `scalar`, which must be less than 128.
  @inline(__always)
  func contains(_ scalar: UInt32) -> Bool {
    (scalar < 64 ? words.low : words.high) >> UInt64(scalar & 63) & 1 == 1
  }

  /// Returns a mask with the bits `first` through `last` set. Positions outside 0 to 63 are ignored.
  private static func mask(from first: Int, through last: Int) -> UInt64 {
    guard first < 64, last >= 0 else { return 0 }
    return (UInt64.max << UInt64(max(0, first))) & (UInt64.max >> UInt64(63 - min(63, last)))
  }
}
