/// Logarithms for scaling timeouts and retransmit limits with the cluster size. They are implemented here because this
/// target does not import libm.
enum Logarithm {
  /// Returns ceil(log10(`number`)). `number` must be at least 1.
  static func ceilLog10(_ number: Int) -> Int {
    var exponent = 0
    var power = 1
    while power < number {
      power *= 10
      exponent += 1
    }
    return exponent
  }

  /// Returns ceil(log2(`number`)). `number` must be at least 1.
  static func ceilLog2(_ number: Int) -> Int { Int.bitWidth - (number - 1).leadingZeroBitCount }

  /// Returns the natural logarithm of `number`, accurate to about 1e-15. `number` must be at least 1.
  ///
  /// With `number` = m × 2^e and 1 ≤ m < 2, the logarithm is e × ln 2 + ln m. Let r = (m − 1) / (m + 1). Then ln m = 2
  /// × (r + r³/3 + r⁵/5 + …), the series of 2 artanh(r). Each term is at most a ninth of the previous one, so 21 terms
  /// suffice.
  static func natural(_ number: Double) -> Double {
    precondition(number >= 1 && number.isFinite, "no logarithm of \(number) is needed here")
    let ratio = (number.significand - 1) / (number.significand + 1)
    var term = ratio
    var sum = ratio
    for odd in stride(from: 3.0, through: 41, by: 2) {
      term *= ratio * ratio
      sum += term / odd
    }
    return Double(number.exponent) * 0.693_147_180_559_945_3 + 2 * sum
  }

  /// Returns the base-10 logarithm of a number ≥ 1. The divisor is ln 10.
  static func base10(_ number: Double) -> Double { natural(number) / 2.302_585_092_994_045_7 }
}
