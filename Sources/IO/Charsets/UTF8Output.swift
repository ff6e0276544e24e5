/// Characters as UTF-8 in memory that has room for them: three bytes for each byte that is read.
struct UTF8Output {
  /// Owned by the array that is being made of it, and valid until that is done.
  private let memory: UnsafeMutablePointer<UInt8>
  private(set) var count = 0
  /// How often U+FFFD was written.
  private(set) var flaws = 0

  init(_ memory: UnsafeMutablePointer<UInt8>) { self.memory = memory }

  @inline(__always)
  mutating func append(ascii byte: UInt8) {
    memory[count] = byte
    count += 1
  }

  mutating func flaw() {
    flaws += 1
    write(0xfffd)
  }

  /// A character, and a second one from bit 21 on; 0 is none, and becomes U+FFFD.
  @inline(__always)
  mutating func append(_ character: UInt32) {
    if character == 0 || character == 0xfffd { return flaw() }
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
