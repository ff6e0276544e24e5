/// A writer that encodes the output of `CharsetReader` as UTF-8 into preallocated memory. It does not check bounds, so
/// the caller must allocate three bytes of output for each byte of input.
struct UTF8Output {
  /// The storage of the array that the caller is filling in `Array(unsafeUninitializedCapacity:initializingWith:)`. The
  /// array owns it, and it is valid until that call returns.
  private let memory: UnsafeMutablePointer<UInt8>
  private(set) var count = 0
  /// The number of replacement characters (U+FFFD) written so far.
  private(set) var replacementCount = 0

  init(_ memory: UnsafeMutablePointer<UInt8>) { self.memory = memory }

  @inline(__always)
  mutating func append(ascii byte: UInt8) {
    memory[count] = byte
    count += 1
  }

  /// Records a decoding error and writes U+FFFD.
  mutating func appendReplacement() {
    replacementCount += 1
    write(0xfffd)
  }

  /// Appends one entry of a decoding table. The low 21 bits of `character` are a code point. The bits above them, if
  /// not zero, are a second code point, because `DoubleByteTable` maps a few byte pairs to two code points.
  ///
  /// The values 0 and 0xFFFD mean that the input is unmapped. Both are recorded as a decoding error and written as
  /// U+FFFD.
  @inline(__always)
  mutating func append(_ character: UInt32) {
    if character == 0 || character == 0xfffd { return appendReplacement() }
    write(character & 0x1f_ffff)
    if character > 0x1f_ffff { write(character >> 21) }
  }

  @inline(__always)
  private mutating func write(_ scalar: UInt32) {
    let next = memory + count
    if scalar < 0x80 {
      next[0] = UInt8(truncatingIfNeeded: scalar)
      count += 1
    } else if scalar < 0x800 {
      next[0] = UInt8(truncatingIfNeeded: 0xc0 | scalar >> 6)
      next[1] = UInt8(truncatingIfNeeded: 0x80 | scalar & 0x3f)
      count += 2
    } else if scalar < 0x1_0000 {
      next[0] = UInt8(truncatingIfNeeded: 0xe0 | scalar >> 12)
      next[1] = UInt8(truncatingIfNeeded: 0x80 | scalar >> 6 & 0x3f)
      next[2] = UInt8(truncatingIfNeeded: 0x80 | scalar & 0x3f)
      count += 3
    } else {
      next[0] = UInt8(truncatingIfNeeded: 0xf0 | scalar >> 18)
      next[1] = UInt8(truncatingIfNeeded: 0x80 | scalar >> 12 & 0x3f)
      next[2] = UInt8(truncatingIfNeeded: 0x80 | scalar >> 6 & 0x3f)
      next[3] = UInt8(truncatingIfNeeded: 0x80 | scalar & 0x3f)
      count += 4
    }
  }
}
