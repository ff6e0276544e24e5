/// Reserved space at the end of a `JSONWriter`'s bytes. An array checks its uniqueness and capacity on every append,
/// so the parts of a member are written here and appended together.
struct TokenBuffer {
  /// The capacity that any number needs.
  static var numberBytes: Int { 20 }

  /// The writer owns the memory, and keeps it valid for as long as this value is used.
  private let space: UnsafeMutableBufferPointer<UInt8>
  private(set) var count = 0

  init(_ space: UnsafeMutableBufferPointer<UInt8>) { self.space = space }

  @inline(__always)
  mutating func append(_ byte: UInt8) { claim(1).initialize(to: byte) }

  @inline(__always)
  mutating func append(_ bytes: UnsafeBufferPointer<UInt8>) {
    if let start = bytes.baseAddress { claim(bytes.count).initialize(from: start, count: bytes.count) }
  }

  @inline(__always)
  mutating func append(quoted bytes: UnsafeBufferPointer<UInt8>) {
    append(ASCII.quote)
    append(bytes)
    append(ASCII.quote)
  }

  mutating func append(integer: Int) {
    if integer < 0 { append(ASCII.minus) }
    append(digitsOf: integer.magnitude)
  }

  /// Nil for a number with more than six decimals, or from a billion on. Only a search finds its shortest text.
  static func millionths(of value: Double) -> Int? {
    guard abs(value) < 1e9, value != 0 || value.sign == .plus else { return nil }
    // A text of up to fifteen digits is the only one of its length for its double: if the double is the nearest one to
    // these millionths, these are its digits.
    let scaled = Int(value * 1e6 + (value < 0 ? -0.5 : 0.5))
    return Double(scaled) / 1e6 == value ? scaled : nil
  }

  mutating func append(millionths: Int) {
    if millionths < 0 { append(ASCII.minus) }
    append(digitsOf: millionths.magnitude / 1_000_000)
    var rest = millionths.magnitude % 1_000_000
    if rest > 0 { append(ASCII.dot) }
    while rest > 0 {
      append(ASCII.zero &+ UInt8(truncatingIfNeeded: rest / 100_000))
      rest = rest % 100_000 * 10
    }
  }

  /// - Parameter value: at most 2^63, so the next power of ten does not overflow.
  @inline(__always)
  private mutating func append(digitsOf value: UInt) {
    var (length, power, rest) = (1, 10 as UInt, value)
    while power <= value { (length, power) = (length &+ 1, power &* 10) }
    let digits = claim(length)
    while length > 0 {
      length &-= 1
      digits[length] = ASCII.zero &+ UInt8(truncatingIfNeeded: rest % 10)
      rest /= 10
    }
  }

  @inline(__always)
  private mutating func claim(_ length: Int) -> UnsafeMutablePointer<UInt8> {
    precondition(length <= space.count &- count, "the writer has reserved too little")
    defer { count &+= length }
    return space.baseAddress! + count
  }
}
