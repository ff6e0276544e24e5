extension PatternParser {
  /// A repetition operator such as `*` or `{2,5}`.
  struct Quantifier {
    let minimum: Int
    /// The maximum number of repetitions, or nil if there is no upper bound.
    let maximum: Int?
    /// The position of the quantifier in the pattern, where errors are reported.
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
    if let maximum = quantifier.maximum, maximum < quantifier.minimum { throw error(.badRepeat, at: quantifier.start) }
    guard max(quantifier.minimum, quantifier.maximum ?? 0) <= PatternLimits.maxRepeatCount else {
      throw error(.repeatTooLarge, at: quantifier.start)
    }
    let isGreedy = !consume("?")
    let end = position
    if isGreedy, consume("+") { throw error(.possessive, at: end) }
    guard try self.quantifier() == nil else { throw error(.nothingToRepeat, at: end) }
    return .repetition(part, minimum: quantifier.minimum, maximum: quantifier.maximum, isGreedy: isGreedy)
  }

  /// Consumes `*`, `+`, `?`, `{m}`, `{m,}`, `{m,n}` or `{,n}`, or returns nil. A brace that starts none of these is
  /// left to be parsed as a literal.
  mutating func quantifier() throws(PatternError) -> Quantifier? {
    let start = position
    if consume("*") { return Quantifier(minimum: 0, maximum: nil, start: start) }
    if consume("+") { return Quantifier(minimum: 1, maximum: nil, start: start) }
    if consume("?") { return Quantifier(minimum: 0, maximum: 1, start: start) }
    guard consume("{") else { return nil }
    let minimum = number()
    let maximum = consume(",") ? number() : minimum
    guard minimum != nil || maximum != nil, consume("}") else {
      rewind(to: start)
      return nil
    }
    return Quantifier(minimum: minimum ?? 0, maximum: maximum, start: start)
  }

  /// Parses a decimal repeat count. It saturates far above `PatternLimits.maxRepeatCount` to avoid overflow.
  private mutating func number() -> Int? {
    var value: Int?
    while let scalar = next, ("0"..."9").contains(scalar) {
      advance()
      value = min((value ?? 0) * 10 + Int(scalar.value - 0x30), 1_000_000)
    }
    return value
  }
}
