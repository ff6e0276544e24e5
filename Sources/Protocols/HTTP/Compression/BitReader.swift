/// A call's input as bits, the next one lowest (RFC 1951, section 3.1.1), behind those that the call before left over.
struct BitReader {
  /// Bits that were read and not yet used, from one call to the next.
  struct Queue {
    fileprivate(set) var bits: UInt64 = 0
    fileprivate(set) var count = 0

    var isEmpty: Bool { count == 0 }
  }

  /// Those above the count are the input's next ones, or zero: they come again with the next byte.
  var bits: UInt64
  /// At most 63.
  var count: Int
  /// The next byte of the input.
  var place: Int
  /// Guarded by: valid until the call that the reader is made for returns.
  let input: UnsafeRawBufferPointer

  init(_ queue: Queue, _ input: UnsafeRawBufferPointer, from place: Int) {
    (bits, count, self.place, self.input) = (queue.bits, queue.count, place, input)
  }

  var queue: Queue { Queue(bits: bits & (1 << UInt64(count) - 1), count: count) }

  /// Until there are 56 bits or more, or all there are. Eight bytes are read at once where they are there, and only
  /// whole ones of them counted.
  @inline(__always) mutating func refill() {
    if input.count &- place >= 8 {
      // Within the input: eight bytes are left.
      refillFromEight(input.baseAddress.unsafelyUnwrapped)
    } else {
      while count < 56, place < input.count {
        bits |= UInt64(input[place]) &<< UInt64(truncatingIfNeeded: count)
        count &+= 8
        place &+= 1
      }
    }
  }

  /// The caller has made sure that eight bytes are left.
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

  /// The next bits, at most 32; nil when the input ends before, and then nothing is used.
  @inline(__always) mutating func take(_ wanted: Int) -> Int? {
    if count < wanted {
      refill()
      guard count >= wanted else { return nil }
    }
    let value = Int(truncatingIfNeeded: bits & (1 &<< UInt64(truncatingIfNeeded: wanted) &- 1))
    drop(wanted)
    return value
  }

  /// Goes to the next whole byte.
  mutating func align() { drop(count & 7) }

  /// Goes to the end of the input.
  mutating func skipAll() { (bits, count, place) = (0, 0, input.count) }

  /// Copies whole bytes to where there is room for them, as many as there are; returns how many. To be called between
  /// bytes.
  mutating func copy(to room: UnsafeMutableRawBufferPointer) -> Int {
    var copied = 0
    while copied < room.count, count > 0 {
      room[copied] = UInt8(truncatingIfNeeded: bits)
      drop(8)
      copied += 1
    }
    let more = min(room.count - copied, input.count - place)
    guard more > 0 else { return copied }
    // What stands above the count is the input from the place on, which is left behind now.
    bits = 0
    UnsafeMutableRawBufferPointer(rebasing: room[copied...])
      .copyMemory(from: UnsafeRawBufferPointer(rebasing: input[place..<place + more]))
    place += more
    return copied + more
  }
}
