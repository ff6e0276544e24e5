/// A write cursor over capacity reserved at the end of a `JSONWriter`'s byte array.
///
/// `Array` checks its uniqueness and capacity on every append. To pay for those checks only once, the writer reserves
/// capacity for several tokens, such as a comma, a name and a value, and fills it through this type.
struct TokenBuffer {
  /// The maximum number of bytes that one number written to this buffer takes. `Int.min` has 20 characters.
  static var maxNumberBytes: Int { 20 }

  /// The reserved capacity. The `JSONWriter` owns the memory, and keeps it valid for as long as this buffer is used.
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

  /// Returns `value` as an exact number of millionths, for fast formatting. Returns nil if `value` has more than six
  /// decimal places, has a magnitude of 10^9 or more, is NaN or is negative zero. The caller must then format it with
  /// the general shortest round-trip algorithm.
  static func millionths(of value: Double) -> Int? {
    guard abs(value) < 1e9, value != 0 || value.sign == .plus else { return nil }
    // `scaled` has at most 15 significant digits, and distinct decimals of that length map to distinct doubles. So if
    // `scaled / 1e6` equals `value`, no shorter decimal does.
    let scaled = Int(value * 1e6 + (value < 0 ? -0.5 : 0.5))
    return Double(scaled) / 1e6 == value ? scaled : nil
  }

  /// Appends `millionths` divided by 1,000,000 as a decimal number, without trailing zeros in its fraction.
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

  /// Appends the decimal digits of `value`. `value` must be at most 2^63, so that the smallest power of ten above it
  /// fits in a `UInt`.
  @inline(__always)
  private mutating func append(digitsOf value: UInt) {
    var length = 1
    var power = 10 as UInt
    var rest = value
    while power <= value {
      length &+= 1
      power = power &* 10
    }
    let digits = claim(length)
    while length > 0 {
      length &-= 1
      digits[length] = ASCII.zero &+ UInt8(truncatingIfNeeded: rest % 10)
      rest /= 10
    }
  }

  /// Advances the cursor by `length` bytes and returns a pointer to them, for the caller to fill.
  @inline(__always)
  private mutating func claim(_ length: Int) -> UnsafeMutablePointer<UInt8> {
    precondition(length <= space.count &- count, "the writer has reserved too little")
    defer { count &+= length }
    return space.baseAddress! + count
  }
}
