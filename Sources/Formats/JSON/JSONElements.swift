/// A lazy parser for a top-level JSON array of any length. Each element is validated only when `next` reaches it.
package struct JSONElements: Sendable {
  private enum State: Sendable { case start, elements, end }

  private let bytes: ArraySlice<UInt8>
  private var place = 0
  private var state = State.start

  package init(_ bytes: [UInt8]) { self.bytes = bytes[...] }

  /// Whether the text starts with `[`. The rest of it is not validated.
  package var isArray: Bool {
    let start = Grammar.beginning(bytes.span)
    return start < bytes.count && bytes.span[start] == ASCII.openBracket
  }

  /// Returns the next element, or nil after the closing bracket, which only whitespace may follow.
  ///
  /// - Throws: The first syntax error, with its offset in the whole text. Do not call `next` again after an error.
  package mutating func next() throws(JSONError) -> JSONValue? {
    let bytes = bytes
    let span = bytes.span
    switch state {
    case .start:
      place = Grammar.beginning(span)
      guard place < span.count else { throw JSONError(.unexpectedEnd, at: place) }
      guard span[place] == ASCII.openBracket else { throw JSONError(.expectedValue, at: place) }
      place = Grammar.space(span, from: place + 1)
      state = .elements
      if place < span.count, span[place] == ASCII.closeBracket { return try end() }
    case .elements:
      place = Grammar.space(span, from: place)
      guard place < span.count else { throw JSONError(.unexpectedEnd, at: place) }
      if span[place] == ASCII.closeBracket { return try end() }
      guard span[place] == ASCII.comma else { throw JSONError(.expectedCommaOrBracket, at: place) }
      place = Grammar.space(span, from: place + 1)
    case .end: return nil
    }
    let start = place
    place = try Grammar.value(span, from: start, depth: JSONLimits.depth - 1)
    return JSONValue(trusted: bytes[bytes.startIndex + start..<bytes.startIndex + place])
  }

  private mutating func end() throws(JSONError) -> JSONValue? {
    state = .end
    place = Grammar.space(bytes.span, from: place + 1)
    guard place == bytes.count else { throw JSONError(.trailingBytes, at: place) }
    return nil
  }
}
