/// Parses a decimal number into a canonical form, without the padding zeros, thousands separators and plus sign that a
/// spreadsheet drops.
package struct SpreadsheetNumber {
  /// Excel saves a number with at least this many digits in scientific notation, as in `1.23457E+11`.
  private static let digitsOfLongNumber = 12

  /// The number as `0`, the integer digits, a point and the significant fraction. For example, `-1,234.50` is
  /// `-01234.5`.
  let canonical: [UInt8]
  /// Whether the number has so many digits that Excel would save it in scientific notation.
  let isLong: Bool
  package let hasFraction: Bool
  /// The number of zeros after the fraction's last nonzero digit. They distinguish `1.10` from `1.1` in a version, but
  /// not in a price.
  let trailingZeros: Int

  package init?(_ text: ArraySlice<UInt8>) {
    let zero = UInt8(ascii: "0")
    let isNegative = text.first == UInt8(ascii: "-")
    var integerPart = text.dropFirst(isNegative || text.first == UInt8(ascii: "+") ? 1 : 0).prefix { $0 &- zero < 10 }
    var remaining = text[integerPart.endIndex...]
    let mayBeGrouped = (1...3).contains(integerPart.count) && integerPart.first != zero
    while mayBeGrouped, remaining.first == UInt8(ascii: ","),
      remaining.dropFirst().prefix(while: { $0 &- zero < 10 }).count == 3
    {
      integerPart += remaining.dropFirst().prefix(3)
      remaining = remaining.dropFirst(4)
    }
    let mark = remaining.first
    let fraction = remaining.dropFirst()
    guard mark == nil || mark == UInt8(ascii: ".") || mark == UInt8(ascii: ","),
      integerPart.count + fraction.count > 0, fraction.allSatisfy({ $0 &- zero < 10 })
    else { return nil }
    let significant = fraction.lastIndex { $0 != zero }.map { fraction[...$0] } ?? []
    var digits = isNegative ? [UInt8(ascii: "-"), zero] : [zero]
    integerPart = integerPart.drop { $0 == zero }
    isLong = integerPart.count >= Self.digitsOfLongNumber
    digits += integerPart
    digits.append(UInt8(ascii: "."))
    canonical = digits + significant
    hasFraction = !significant.isEmpty
    trailingZeros = hasFraction ? fraction.count - significant.count : 0
  }

  /// Whether the text is a long number that a spreadsheet saved in scientific notation, losing its last digits.
  static func isRounded(_ text: ArraySlice<UInt8>) -> Bool {
    // The text must end in `E+` and a two-digit exponent. A number of 12 digits has the exponent 11.
    text.dropLast(2).suffix(2).elementsEqual("E+".utf8) && SpreadsheetNumber(text.dropLast(4)) != nil
      && Int(String(decoding: text.suffix(2), as: UTF8.self)) ?? 0 >= digitsOfLongNumber - 1
  }
}
