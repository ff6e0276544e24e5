/// A JSON number in canonical form: significant digits, without leading or trailing zeros, times a power of ten.
///
/// Two numbers have the same value exactly when their canonical forms are equal. Zero has no digits and no sign.
struct Decimal: Equatable {
  private(set) var negative: Bool
  /// The significant digits, as values from 0 to 9 rather than ASCII.
  private(set) var digits: [UInt8] = []
  private(set) var exponent = 0

  /// Normalizes the text of a number that `Grammar` has already validated.
  init(_ span: Span<UInt8>) {
    negative = span[0] == ASCII.minus
    var seenDot = false
    var offset = negative ? 1 : 0
    // Setting bit 0x20 lowercases a letter, so this stops at either `e` or `E`.
    while offset < span.count, span[offset] | 0x20 != UInt8(ascii: "e") {
      if span[offset] == ASCII.dot {
        seenDot = true
      } else {
        let digit = span[offset] &- ASCII.zero
        if !digits.isEmpty || digit != 0 { digits.append(digit) }
        if seenDot { exponent -= 1 }
      }
      offset += 1
    }
    while digits.last == 0 {
      digits.removeLast()
      exponent += 1
    }
    if digits.isEmpty {
      negative = false
      exponent = 0
    } else if offset < span.count {
      exponent += Self.exponent(span, from: offset + 1)
    }
  }

  /// Parses the exponent that begins at `start`. Its magnitude is clamped to about 2 * 10^17 to avoid overflow.
  /// Clamping cannot change the result of `integer()`, because no input has enough digits to offset so large an
  /// exponent.
  private static func exponent(_ span: Span<UInt8>, from start: Int) -> Int {
    var value = 0
    for offset in start..<span.count where ASCII.isDigit(span[offset]) {
      value = min(value * 10 + Int(span[offset] &- ASCII.zero), Int.max / 40)
    }
    return span[start] == ASCII.minus ? -value : value
  }

  /// Returns the value as an `Integer`, or nil if it has a fractional part or is out of range.
  func integer<Integer: FixedWidthInteger>() -> Integer? {
    // 10 to the power of `Integer.bitWidth` already overflows `Integer`, so larger exponents are rejected early.
    guard exponent >= 0, exponent <= Integer.bitWidth, !negative || Integer.isSigned else { return nil }
    var value: Integer = 0
    for step in 0..<digits.count + exponent {
      let digit = Integer(truncatingIfNeeded: step < digits.count ? digits[step] : 0)
      let (product, overflow) = value.multipliedReportingOverflow(by: 10)
      let (sum, overflowed) =
        negative ? product.subtractingReportingOverflow(digit) : product.addingReportingOverflow(digit)
      if overflow || overflowed { return nil }
      value = sum
    }
    return value
  }
}
