/// A borrowed view of UTF-8 source text.
typealias Bytes = UnsafeBufferPointer<UInt8>

/// ASCII character classes, as the HTML Standard defines them.
extension UInt8 {
  /// Whether the byte is a space, line feed, tab, carriage return or form feed.
  var isSpace: Bool { self == 0x20 || self == 0x0A || self == 0x09 || self == 0x0D || self == 0x0C }
  /// Whether the byte is an ASCII letter. Setting bit 0x20 lowercases a letter, and the wrapping subtraction of `a`
  /// (0x61) turns the range check into one comparison.
  var isLetter: Bool { (self | 0x20) &- 0x61 < 26 }
  var isAlphanumeric: Bool { isLetter || self &- 0x30 < 10 }
  var lowercased: UInt8 { self &- 0x41 < 26 ? self | 0x20 : self }
  /// Whether the byte is whitespace, `/` or `>`. The constant is a bit set with bit n set for each such byte value n.
  var endsTagName: Bool { self <= 0x3E && (UInt64(0x4000_8001_0000_3600) &>> UInt64(self)) & 1 != 0 }

  /// Lets a character literal match a byte, as in `case "<":` or `"<" ~= byte`.
  static func ~= (pattern: Unicode.Scalar, byte: UInt8) -> Bool { pattern.value == UInt32(byte) }
}

extension Collection<UInt8> {
  /// Returns whether the bytes equal `lowercased`, ignoring ASCII case. The argument must be lowercase.
  func equals(_ lowercased: StaticString) -> Bool {
    lazy.map(\.lowercased).elementsEqual(Bytes(start: lowercased.utf8Start, count: lowercased.utf8CodeUnitCount))
  }
}

/// Scanning primitives for source bytes. The `find` methods return `count` when there is no match.
extension UnsafeBufferPointer<UInt8> {
  /// Returns the bytes in `range` as a buffer whose indices start at zero.
  func part(_ range: Range<Int>) -> Bytes { Bytes(rebasing: self[range]) }

  func has(_ character: Unicode.Scalar, at index: Int) -> Bool { index < count && character ~= self[index] }

  /// Returns whether `lowercased` occurs at `index`, ignoring ASCII case and word boundaries. The argument must be
  /// lowercase.
  @inline(__always)
  func has(word lowercased: StaticString, at index: Int) -> Bool {
    let length = lowercased.utf8CodeUnitCount
    guard index + length <= count else { return false }
    for offset in 0..<length where self[index + offset].lowercased != lowercased.utf8Start[offset] { return false }
    return true
  }

  /// Returns whether the bytes equal `lowercased`, ignoring ASCII case. The argument must be lowercase.
  @inline(__always)
  func equals(_ lowercased: StaticString) -> Bool {
    count == lowercased.utf8CodeUnitCount && has(word: lowercased, at: 0)
  }

  /// Returns whether `lowercased` occurs anywhere, ignoring ASCII case and word boundaries. The argument must be
  /// lowercase.
  func contains(word lowercased: StaticString) -> Bool { indices.contains { has(word: lowercased, at: $0) } }

  @inline(__always)
  func skipSpaces(from start: Int) -> Int {
    var index = start
    while index < count, self[index].isSpace { index &+= 1 }
    return index
  }

  @inline(__always)
  func find(_ character: Unicode.Scalar, from start: Int) -> Int { find(character, character, character, from: start) }

  /// Returns the index of the first occurrence of any of three ASCII characters, scanning eight bytes at a time.
  @inline(__always)
  func find(_ first: Unicode.Scalar, _ second: Unicode.Scalar, _ third: Unicode.Scalar, from start: Int) -> Int {
    let ones: UInt64 = 0x0101_0101_0101_0101
    var index = start
    while index &+ 8 <= count {
      let word = UInt64(littleEndian: UnsafeRawPointer(baseAddress! + index).loadUnaligned(as: UInt64.self))
      let a = word ^ (ones &* UInt64(first.value))
      let b = word ^ (ones &* UInt64(second.value))
      let c = word ^ (ones &* UInt64(third.value))
      // The XOR made each matching byte zero, so subtracting one sets its high bit. `~word` masks out non-ASCII bytes,
      // whose high bit was already set. A borrow can also flag a later byte, but only after a real match, so the lowest
      // flagged byte is always correct.
      let borrows: UInt64 = (a &- ones) | (b &- ones) | (c &- ones)
      let hits = borrows & ~word & (ones << 7)
      if hits != 0 { return index &+ hits.trailingZeroBitCount >> 3 }
      index &+= 8
    }
    while index < count, !(first ~= self[index] || second ~= self[index] || third ~= self[index]) { index &+= 1 }
    return index
  }

  /// The bytes as a normalized tag or attribute name: ASCII letters are lowercased, and NUL is replaced by U+FFFD.
  var normalizedName: [UInt8] {
    contains(0) ? flatMap { $0 == 0 ? [0xEF, 0xBF, 0xBD] : [$0.lowercased] } : map(\.lowercased)
  }
}
