extension PatternParser {
  /// A repetition operator such as `*` or `{2,5}`.
  struct Quantifier {
    let minimum: Int
    /// The maximum number of repetitions, or nil if there is no upper bound.
    let maximum: Int?
    /// The position of the quantifier's first character in the pattern, for error reporting.
    let start: Int
  }

  /// Parses the quantifier that follows `part`, and returns the node that repeats `part` accordingly. Returns `part`
  /// unchanged if no quantifier follows.
  mutating func repeated(_ part: PatternNode) throws(PatternError) -> PatternNode {
    guard let quantifier = try quantifier() else { return part }
    switch part {
    // A quantifier on a zero-width item, as in `^*` or `(?i)+`, is rejected because it is probably a typo.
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

  /// Consumes `*`, `+`, `?`, `{m}`, `{m,}`, `{m,n}` or `{,n}`. If none of these comes next, consumes nothing and
  /// returns nil, so the brace in `a{x` is later parsed as a literal.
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

  /// Parses a decimal repeat count, or returns nil if no digit comes next. To avoid overflow, the count is clamped to
  /// 1,000,000, which is far above `PatternLimits.maxRepeatCount` and therefore still rejected.
  private mutating func number() -> Int? {
    var value: Int?
    while let scalar = next, ("0"..."9").contains(scalar) {
      advance()
      value = min((value ?? 0) * 10 + Int(scalar.value - 0x30), 1_000_000)
    }
    return value
  }
}
