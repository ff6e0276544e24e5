/// A range of offsets into the bytes of a message head. It is half the size of a `Range<Int>`, which makes heads
/// cheaper to pass by value.
struct ByteRange: Sendable {
  private let start: UInt32
  private let end: UInt32

  /// Traps on offsets of 4 GiB or more, which the size limits on a head rule out.
  init(_ range: Range<Int>) {
    start = UInt32(range.lowerBound)
    end = UInt32(range.upperBound)
  }

  var range: Range<Int> { Int(start)..<Int(end) }
}
