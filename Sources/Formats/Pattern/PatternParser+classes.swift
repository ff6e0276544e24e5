extension PatternParser {
  /// Parses a character class, from after its opening bracket through its closing bracket.
  ///
  /// - Parameter start: The position of the opening bracket, which an `unclosedClass` error reports.
  mutating func set(from start: Int) throws(PatternError) -> PatternNode {
    let isNegated = consume("^")
    var members = ScalarSet.Members()
    var isFirst = true
    // A `]` that comes first in the class is a literal, not the closing bracket.
    while isFirst || !consume("]") {
      guard next != nil else { throw error(.unclosedClass, at: start) }
      try member(into: &members, from: start)
      isFirst = false
    }
    return .set(ScalarSet(members, isNegated: isNegated, foldsCase: flags.foldsCase))
  }

  /// Parses one item of a character class: a Perl class such as `\d`, a single character or a range.
  private mutating func member(into members: inout ScalarSet.Members, from start: Int) throws(PatternError) {
    let first = position
    if isNext("[:") { throw error(.posixClass) }
    guard let low = try classScalar(into: &members, from: start) else {
      // The item was a Perl class, which cannot start a range. So `[\d-x]` is an error, whereas the hyphen in `[\d-]`
      // is a literal.
      if isNext("-"), !isNext("-]") { throw error(.badRange, at: first) }
      return
    }
    guard isNext("-"), !isNext("-]"), consume("-") else {
      members.ranges.append(low...low)
      return
    }
    guard next != nil else { throw error(.unclosedClass, at: start) }
    guard let high = try classScalar(into: &members, from: start), low <= high else {
      throw error(.badRange, at: first)
    }
    members.ranges.append(low...high)
  }

  /// Parses one literal or escaped character inside a character class and returns its code point. If a Perl class such
  /// as `\d` comes next instead, adds that Perl class to `members` and returns nil.
  private mutating func classScalar(
    into members: inout ScalarSet.Members, from start: Int
  ) throws(PatternError) -> UInt32? {
    let first = position
    let scalar = advance()
    guard scalar == "\\" else { return scalar.value }
    guard let escaped = next else { throw error(.unclosedClass, at: start) }
    if let (kind, isNegated) = Self.perlClass(escaped) {
      advance()
      members.classes.formUnion(kind.bit(isNegated: isNegated))
      return nil
    }
    // Inside a character class, `\b` is a backspace rather than a word boundary.
    return consume("b") ? 0x08 : try escapedScalar(from: first)
  }
}
