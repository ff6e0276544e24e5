extension JSONValue {
  /// The number as an `Int`, or nil if the value is not an integer or is out of range. `3`, `3.0` and `3e0` all yield
  /// 3.
  package var int: Int? { integer(as: Int.self) }

  /// Returns the number as the given integer type, or nil if the value is not an integer or is out of range.
  package func integer<Integer: FixedWidthInteger>(as type: Integer.Type) -> Integer? {
    guard kind == .number else { return nil }
    return Self.plainInteger(bytes.span) ?? Decimal(bytes.span).integer()
  }

  /// The nearest `Double`, or nil if the value is not a number or overflows a `Double`, as `1e400` does. The text of a
  /// number that overflows is still available in `bytes`.
  package var double: Double? {
    guard kind == .number else { return nil }
    if let exact = Self.exactDouble(bytes.span) { return exact }
    // The standard library's conversion rounds correctly and accepts every form that the JSON grammar allows.
    guard let value = Double(text), value.isFinite else { return nil }
    return value
  }

  /// The exact number as significant digits (0 to 9, without leading or trailing zeros) times a power of ten, or nil if
  /// the value is not a number. Zero has no digits and no sign.
  package var decimalDigits: (isNegative: Bool, digits: [UInt8], exponent: Int)? {
    guard kind == .number else { return nil }
    let decimal = Decimal(bytes.span)
    return (decimal.negative, decimal.digits, decimal.exponent)
  }

  /// The fast path for a number without a fraction or exponent. Returns nil for any other form, on overflow, and for a
  /// minus sign if `Integer` is unsigned.
  private static func plainInteger<Integer: FixedWidthInteger>(_ span: Span<UInt8>) -> Integer? {
    let negative = span[0] == ASCII.minus
    guard !negative || Integer.isSigned else { return nil }
    var value: Integer = 0
    for offset in (negative ? 1 : 0)..<span.count {
      guard ASCII.isDigit(span[offset]) else { return nil }
      let digit = Integer(truncatingIfNeeded: span[offset] &- ASCII.zero)
      let (product, overflow) = value.multipliedReportingOverflow(by: 10)
      let (sum, overflowed) =
        negative ? product.subtractingReportingOverflow(digit) : product.addingReportingOverflow(digit)
      if overflow || overflowed { return nil }
      value = sum
    }
    return value
  }

  /// Converts a number to the nearest `Double` with Clinger's fast path. Returns nil if the number has an exponent or
  /// more than 19 digits, or if its mantissa (its digits read as one integer) exceeds 2^53.
  ///
  /// The mantissa is divided by a power of ten. A `Double` represents both operands exactly, so only the division
  /// rounds, and the result is correctly rounded.
  static func exactDouble(_ span: Span<UInt8>) -> Double? {
    var mantissa: UInt64 = 0
    var digits = 0
    var fraction = 0
    var seenDot = false
    for offset in (span[0] == ASCII.minus ? 1 : 0)..<span.count {
      let byte = span[offset]
      if byte == ASCII.dot {
        seenDot = true
        continue
      }
      guard ASCII.isDigit(byte), digits < 19 else { return nil }
      mantissa = mantissa &* 10 &+ UInt64(byte &- ASCII.zero)
      digits += 1
      if seenDot { fraction += 1 }
    }
    guard mantissa <= 1 << 53, fraction < powersOfTen.count else { return nil }
    let value = Double(mantissa) / powersOfTen[fraction]
    return span[0] == ASCII.minus ? -value : value
  }

  private static let powersOfTen: [Double] = [
    1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19,
  ]
}
