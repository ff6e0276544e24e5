/// A node in the syntax tree of a regular expression.
indirect enum PatternNode: Sendable {
  case empty
  /// A literal character. If `foldsCase` is true, it matches case-insensitively and is stored in lowercase.
  case scalar(UInt32, foldsCase: Bool)
  /// A character class, such as `[a-z]` or `\d`.
  case set(ScalarSet)
  /// The `.` wildcard.
  case any(includingLineFeed: Bool)
  case assertion(Assertion)
  /// A capturing group with its number. A non-capturing group has no node and is represented by its content.
  case group(Int, PatternNode)
  case sequence([PatternNode])
  /// Alternatives, in priority order.
  case alternation([PatternNode])
  /// A quantified subexpression. `maximum` is nil if there is no upper bound.
  case repetition(PatternNode, minimum: Int, maximum: Int?, isGreedy: Bool)

  /// A zero-width assertion about the position between two scalars.
  enum Assertion: Sendable {
    case textStart, textEnd
    /// The end of the text, or the position before a final line feed.
    case textEndOrLastLineFeed
    case lineStart, lineEnd
    case wordBoundary, noWordBoundary
  }

  /// Whether the node can match the empty string.
  var isNullable: Bool {
    switch self {
    case .empty, .assertion: true
    case .scalar, .set, .any: false
    case .group(_, let content): content.isNullable
    case .sequence(let parts): parts.allSatisfy(\.isNullable)
    case .alternation(let branches): branches.contains(where: \.isNullable)
    case .repetition(let content, let minimum, _, _): minimum == 0 || content.isNullable
    }
  }
}
