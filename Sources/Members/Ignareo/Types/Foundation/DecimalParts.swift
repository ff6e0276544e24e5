internal import JSON

/// The form in which Foundation's `Decimal` encodes itself: a 128-bit mantissa times a power of ten.
struct DecimalParts: Encodable {
  private let isNegative: Bool
  private let exponent: Int8
  /// The eight 16-bit words of the mantissa, least significant first.
  private let mantissa: [UInt16]
  /// The number of words in use.
  private let length: Int
  /// Whether the mantissa is known not to be a multiple of ten.
  private let isCompact: Bool

  /// Converts a JSON number, dropping the digits that do not fit in the mantissa, as `JSONDecoder` does. Returns nil if
  /// the exponent is out of range.
  init?(_ number: JSONValue) {
    guard let (isNegative, digits, lastExponent) = number.decimalDigits else { return nil }
    var value: UInt128 = 0
    var exponent = lastExponent + digits.count
    for digit in digits {
      guard let longer = Self.appending(digit, to: value) else { break }
      value = longer
      exponent -= 1
    }
    while value != 0, value.isMultiple(of: 10) {
      value /= 10
      exponent += 1
    }
    // The largest numbers need zeros in the mantissa.
    while exponent > Int8.max, let longer = Self.appending(0, to: value) {
      value = longer
      exponent -= 1
    }
    guard let exponent = Int8(exactly: exponent) else { return nil }
    self.isNegative = isNegative
    self.exponent = exponent
    mantissa = (0..<8).map { [value] in UInt16(truncatingIfNeeded: value >> (16 * $0)) }
    length = (value.bitWidth - value.leadingZeroBitCount + 15) / 16
    isCompact = !value.isMultiple(of: 10)
  }

  /// Returns `value` with one more decimal digit, or nil on overflow.
  private static func appending(_ digit: UInt8, to value: UInt128) -> UInt128? {
    value <= (.max - UInt128(digit)) / 10 ? value * 10 + UInt128(digit) : nil
  }
}
