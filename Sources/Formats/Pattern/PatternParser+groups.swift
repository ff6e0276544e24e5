extension PatternParser {
  /// Parses a group, from after its opening parenthesis through its closing parenthesis. A bare flag group such as
  /// `(?i)` yields an empty node and sets the flags for the rest of the enclosing group.
  ///
  /// - Parameters:
  ///   - start: The position of the opening parenthesis, for error reporting.
  ///   - depth: The number of enclosing groups.
  mutating func group(from start: Int, depth: Int) throws(PatternError) -> PatternNode {
    let outer = flags
    guard consume("?") else {
      let number = try openGroup(name: nil, from: start)
      return .group(number, try content(from: start, depth: depth, restoring: outer))
    }
    if consume(":") { return try content(from: start, depth: depth, restoring: outer) }
    try rejectUnsupported(from: start)
    if consume("P<") || consume("<") {
      let number = try openGroup(name: try name(), from: start)
      return .group(number, try content(from: start, depth: depth, restoring: outer))
    }
    try readFlags(from: start)
    if consume(")") { return .empty }
    guard consume(":") else { throw error(.unknownGroup, at: start) }
    return try content(from: start, depth: depth, restoring: outer)
  }

  /// Parses the body of a group and its closing parenthesis, then restores the flags of the enclosing group.
  private mutating func content(
    from start: Int, depth: Int, restoring outer: Flags
  ) throws(PatternError) -> PatternNode {
    let content = try alternation(depth: depth + 1)
    guard consume(")") else { throw error(.unclosedGroup, at: start) }
    flags = outer
    return content
  }

  /// Throws if the text after `(?` starts a lookaround, an atomic group or a named backreference.
  private func rejectUnsupported(from start: Int) throws(PatternError) {
    if isNext("=") || isNext("!") || isNext("<=") || isNext("<!") { throw error(.lookAround, at: start) }
    if isNext(">") { throw error(.atomicGroup, at: start) }
    if isNext("P=") { throw error(.backreference, at: start) }
  }

  /// Parses the group name after `(?<` or `(?P<`, and consumes the closing `>`.
  private mutating func name() throws(PatternError) -> String {
    let start = position
    var name = ""
    while let scalar = next, PerlClass.word.contains(scalar.value) { name.unicodeScalars.append(advance()) }
    guard consume(">"), let first = name.unicodeScalars.first, !PerlClass.digit.contains(first.value) else {
      throw error(.badName, at: start)
    }
    return name
  }

  /// Parses the flag letters `i`, `m` and `s` and applies them to `flags`. Letters after a `-` clear their flag, so
  /// `(?i-s)` sets `i` and clears `s`.
  private mutating func readFlags(from start: Int) throws(PatternError) {
    var turnsOn = true
    let first = position
    while let scalar = next, scalar != ")", scalar != ":" {
      switch advance() {
      case "i": flags.foldsCase = turnsOn
      case "m": flags.isMultiline = turnsOn
      case "s": flags.dotMatchesLineFeed = turnsOn
      case "-" where turnsOn: turnsOn = false
      default: throw error(.unknownGroup, at: start)
      }
    }
    guard position > first else { throw error(.unknownGroup, at: start) }
  }
}
