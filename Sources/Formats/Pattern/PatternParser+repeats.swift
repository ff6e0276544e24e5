extension PatternParser {
  struct Quantifier {
    let least: Int
    let most: Int?
    let start: Int
  }

  /// Applies the quantifier that follows `part`. Returns `part` unchanged if there is none.
  mutating func repeated(_ part: PatternNode) throws(PatternError) -> PatternNode {
    guard let quantifier = try quantifier() else { return part }
    switch part {
    // Repeating a zero-width item such as `^` or `(?i)` is treated as a typo.
    case .assertion, .empty: throw error(.nothingToRepeat, at: quantifier.start)
    default: break
    }
    if let most = quantifier.most, most < quantifier.least { throw error(.badRepeat, at: quantifier.start) }
    guard max(quantifier.least, quantifier.most ?? 0) <= PatternLimits.repeatCount else {
      throw error(.repeatTooLarge, at: quantifier.start)
    }
    let isGreedy = !take("?")
    let end = place
    if isGreedy, take("+") { throw error(.possessive, at: end) }
    guard try self.quantifier() == nil else { throw error(.nothingToRepeat, at: end) }
    return .repetition(part, least: quantifier.least, most: quantifier.most, isGreedy: isGreedy)
  }

  /// Consumes `*`, `+`, `?`, `{m}`, `{m,}`, `{m,n}` or `{,n}`, or returns nil. A brace that starts none of these is
  /// left to be parsed as a literal.
  mutating func quantifier() throws(PatternError) -> Quantifier? {
    let start = place
    if take("*") { return Quantifier(least: 0, most: nil, start: start) }
    if take("+") { return Quantifier(least: 1, most: nil, start: start) }
    if take("?") { return Quantifier(least: 0, most: 1, start: start) }
    guard take("{") else { return nil }
    let least = number()
    let most = take(",") ? number() : least
    guard least != nil || most != nil, take("}") else {
      back(to: start)
      return nil
    }
    return Quantifier(least: least ?? 0, most: most, start: start)
  }

  /// Parses a decimal repeat count. It saturates far above `PatternLimits.repeatCount` to avoid overflow.
  private mutating func number() -> Int? {
    var value: Int?
    while let scalar = next, ("0"..."9").contains(scalar) {
      advance()
      value = min((value ?? 0) * 10 + Int(scalar.value - 0x30), 1_000_000)
    }
    return value
  }
}
