extension Double {
  /// The number with thousands separators and up to three decimals, such as `1,200` or `0.25`. The result is `-` for
  /// NaN and for a magnitude of 10^12 or more.
  package var formattedToThreeDecimals: String {
    guard isFinite, magnitude < 1e12 else { return "-" }
    let thousandths = Int((magnitude * 1000).rounded())
    // Adding 1000 and dropping the leading 1 pads the fraction with zeros to three digits.
    var fraction = String(String(1000 + thousandths % 1000).dropFirst())
    while fraction.last == "0" { fraction.removeLast() }
    let sign = self < 0 && thousandths > 0 ? "-" : ""
    return sign + (thousandths / 1000).grouped + (fraction.isEmpty ? "" : "." + fraction)
  }
}
