extension JSONValue {
  /// Returns whether arrays and objects are nested more than `limit` levels deep. For example, `1` has depth 0, `[1]`
  /// has depth 1 and `[[1]]` has depth 2.
  package func isNested(deeperThan limit: Int) -> Bool {
    let span = bytes.span
    // Each level takes two bytes for its brackets, so a text of at most `2 * limit` bytes cannot exceed the limit.
    guard span.count > 2 * limit else { return false }
    var offset = 0
    var depth = 0
    while offset < span.count {
      switch span[offset] {
      case ASCII.quote:
        offset = Skip.string(span, from: offset)
        continue
      case ASCII.openBrace, ASCII.openBracket:
        depth += 1
        if depth > limit { return true }
      case ASCII.closeBrace, ASCII.closeBracket: depth -= 1
      default: break
      }
      offset += 1
    }
    return false
  }
}
