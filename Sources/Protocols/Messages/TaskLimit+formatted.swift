import Clockwork

extension TaskLimit {
  /// Returns a human-readable description of this rate and concurrency limit, such as `5/s and 2 at once`, `auto, up to
  /// 500/min`, or `none`. `auto` means that the limit adapts to the host's responses.
  package func formatted(separator: String = " and ") -> String {
    let bounds = [ratePerSecond.map(Self.formatted(rate:)), concurrency.map { "\($0.grouped) at once" }]
    let formatted = bounds.compactMap(\.self).joined(separator: separator)
    if isAuto { return formatted.isEmpty ? "auto" : "auto, up to \(formatted)" }
    return formatted.isEmpty ? "none" : formatted
  }

  /// Formats a rate per second, minute or hour: the first unit in which the number needs at most three decimals. For
  /// example, 8.333… per second is shown as `500/min`. If no unit qualifies, the rate per second is rounded.
  private static func formatted(rate: Double) -> String {
    for (unit, seconds) in [("s", 1.0), ("min", 60), ("h", 3_600)] {
      let thousandths = rate * seconds * 1_000
      if abs(thousandths - thousandths.rounded()) < 1e-6 {
        return "\((rate * seconds).formattedToThreeDecimals)/\(unit)"
      }
    }
    return "\(rate.formattedToThreeDecimals)/s"
  }
}
