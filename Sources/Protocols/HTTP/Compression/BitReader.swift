/// Reads one input buffer as a DEFLATE bit stream, least significant bit first (RFC 1951, section 3.1.1). It starts
/// with the bits left over from the previous buffer.
struct BitReader {
  /// The bits that were loaded but not consumed, carried over from one input buffer to the next.
  struct PendingBits {
    fileprivate(set) var bits: UInt64 = 0
    fileprivate(set) var count = 0

    var isEmpty: Bool { count == 0 }
  }

  /// The bit buffer. Only its lowest `count` bits are valid. Each higher bit is either zero or already equal to the
  /// input bit that belongs there, so a refill can OR new input over it.
  var bits: UInt64
  /// The number of valid bits in `bits`, at most 63.
  var count: Int
  /// The offset of the next input byte to load.
  var offset: Int
  /// The input buffer. The caller owns it and must keep it valid for as long as this reader is used.
  let input: UnsafeRawBufferPointer

  init(_ pendingBits: PendingBits, _ input: UnsafeRawBufferPointer, from offset: Int) {
    bits = pendingBits.bits
    count = pendingBits.count
    self.offset = offset
    self.input = input
  }

  var pendingBits: PendingBits { PendingBits(bits: bits & (1 << UInt64(count) - 1), count: count) }

  /// Loads input until at least 56 bits are buffered or the input is exhausted.
  @inline(__always) mutating func refill() {
    if input.count &- offset >= 8 {
      // The unwrap and the load are safe because at least eight bytes remain.
      refillWord(input.baseAddress.unsafelyUnwrapped)
    } else {
      while count < 56, offset < input.count {
        bits |= UInt64(input[offset]) &<< UInt64(truncatingIfNeeded: count)
        count &+= 8
        offset &+= 1
      }
    }
  }

  /// Refills the bit buffer with one 64-bit load. `base` is the base address of `input`. The caller must ensure that at
  /// least eight input bytes remain.
  @inline(__always) mutating func refillWord(_ base: UnsafeRawPointer) {
    let word = UInt64(littleEndian: base.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
    bits |= word &<< UInt64(truncatingIfNeeded: count)
    // Only the whole bytes that fit within 63 buffered bits count as loaded. That leaves `count` between 56 and 63 with
    // its low three bits unchanged, which is `count | 56`.
    offset &+= (63 &- count) &>> 3
    count |= 56
  }

  @inline(__always) mutating func drop(_ used: Int) {
    bits &>>= UInt64(truncatingIfNeeded: used)
    count &-= used
  }

  /// Consumes and returns the next `bitCount` bits, at most 32. Returns nil and consumes nothing if too few are
  /// available.
  @inline(__always) mutating func readBits(_ bitCount: Int) -> Int? {
    if count < bitCount {
      refill()
      guard count >= bitCount else { return nil }
    }
    let value = Int(truncatingIfNeeded: bits & (1 &<< UInt64(truncatingIfNeeded: bitCount) &- 1))
    drop(bitCount)
    return value
  }

  /// Skips to the next byte boundary.
  mutating func alignToByte() { drop(count & 7) }

  /// Discards the buffered bits and the rest of the input.
  mutating func skipAll() {
    bits = 0
    count = 0
    offset = input.count
  }

  /// Copies input bytes to `destination` until it is full or the input is exhausted, and returns the number copied. The
  /// reader must be at a byte boundary.
  mutating func copy(to destination: UnsafeMutableRawBufferPointer) -> Int {
    var copied = 0
    while copied < destination.count, count > 0 {
      destination[copied] = UInt8(truncatingIfNeeded: bits)
      drop(8)
      copied += 1
    }
    let more = min(destination.count - copied, input.count - offset)
    guard more > 0 else { return copied }
    // `count` is 0 here, but `bits` may still hold a copy of the next input bytes. Those bytes are consumed below, so
    // `bits` is cleared to keep a later refill from mixing them with new input.
    bits = 0
    UnsafeMutableRawBufferPointer(rebasing: destination[copied...])
      .copyMemory(from: UnsafeRawBufferPointer(rebasing: input[offset..<offset + more]))
    offset += more
    return copied + more
  }
}
