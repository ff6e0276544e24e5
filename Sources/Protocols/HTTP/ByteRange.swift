/// A range of offsets into the bytes of an HTTP message head (the start line and header fields). It takes half the
/// memory of a `Range<Int>`, which makes heads cheaper to pass by value.
struct ByteRange: Sendable {
  private let start: UInt32
  private let end: UInt32

  /// Traps on an offset of 4 GiB or more. Such an offset cannot occur in a parsed head, because `HTTPLimits` caps its
  /// size.
  init(_ range: Range<Int>) {
    start = UInt32(range.lowerBound)
    end = UInt32(range.upperBound)
  }

  var range: Range<Int> { Int(start)..<Int(end) }
}
