/// Reads one input buffer as a DEFLATE bit stream, least significant bit first (RFC 1951, section 3.1.1). It starts
/// with the bits left over from the previous buffer.
struct BitReader {
  /// The bits that were loaded but not consumed, carried over from one input buffer to the next.
  struct Queue {
    fileprivate(set) var bits: UInt64 = 0
    fileprivate(set) var count = 0

    var isEmpty: Bool { count == 0 }
  }

  /// The bit buffer. Bits above `count` are either zero or the next input bits, so the next refill can safely OR over
  /// them.
  var bits: UInt64
  /// The number of valid bits in `bits`, at most 63.
  var count: Int
  /// The offset of the next input byte to load.
  var place: Int
  /// The input buffer. The caller owns it, and it is valid only during the call that created this reader.
  let input: UnsafeRawBufferPointer

  init(_ queue: Queue, _ input: UnsafeRawBufferPointer, from place: Int) {
    (bits, count, self.place, self.input) = (queue.bits, queue.count, place, input)
  }

  var queue: Queue { Queue(bits: bits & (1 << UInt64(count) - 1), count: count) }

  /// Loads input until at least 56 bits are buffered or the input is exhausted. If possible it loads eight bytes at
  /// once and counts only those that fit completely.
  @inline(__always) mutating func refill() {
    if input.count &- place >= 8 {
      // The unwrap and the load are safe because at least eight bytes remain.
      refillFromEight(input.baseAddress.unsafelyUnwrapped)
    } else {
      while count < 56, place < input.count {
        bits |= UInt64(input[place]) &<< UInt64(truncatingIfNeeded: count)
        count &+= 8
        place &+= 1
      }
    }
  }

  /// Refills the bit buffer with one 64-bit load. The caller must ensure that at least eight input bytes remain.
  @inline(__always) mutating func refillFromEight(_ base: UnsafeRawPointer) {
    let word = UInt64(littleEndian: base.loadUnaligned(fromByteOffset: place, as: UInt64.self))
    bits |= word &<< UInt64(truncatingIfNeeded: count)
    place &+= (63 &- count) &>> 3
    count |= 56
  }

  @inline(__always) mutating func drop(_ used: Int) {
    bits &>>= UInt64(truncatingIfNeeded: used)
    count &-= used
  }

  /// Consumes and returns the next `wanted` bits, at most 32. Returns nil and consumes nothing if too few are
  /// available.
  @inline(__always) mutating func take(_ wanted: Int) -> Int? {
    if count < wanted {
      refill()
      guard count >= wanted else { return nil }
    }
    let value = Int(truncatingIfNeeded: bits & (1 &<< UInt64(truncatingIfNeeded: wanted) &- 1))
    drop(wanted)
    return value
  }

  /// Skips to the next byte boundary.
  mutating func align() { drop(count & 7) }

  /// Discards the buffered bits and the rest of the input.
  mutating func skipAll() { (bits, count, place) = (0, 0, input.count) }

  /// Copies as many bytes as are available and fit into `room`, and returns their number. The reader must be at a byte
  /// boundary.
  mutating func copy(to room: UnsafeMutableRawBufferPointer) -> Int {
    var copied = 0
    while copied < room.count, count > 0 {
      room[copied] = UInt8(truncatingIfNeeded: bits)
      drop(8)
      copied += 1
    }
    let more = min(room.count - copied, input.count - place)
    guard more > 0 else { return copied }
    // The bits above `count` are lookahead for the bytes about to be copied, so they must be cleared.
    bits = 0
    UnsafeMutableRawBufferPointer(rebasing: room[copied...])
      .copyMemory(from: UnsafeRawBufferPointer(rebasing: input[place..<place + more]))
    place += more
    return copied + more
  }
}
