/// A lazy parser for a top-level JSON array of any length. Each element is validated only when `next` reaches it.
package struct JSONElements: Sendable {
  private enum State: Sendable { case start, elements, end }

  private let bytes: ArraySlice<UInt8>
  private var offset = 0
  private var state = State.start

  package init(_ bytes: [UInt8]) { self.bytes = bytes[...] }

  /// Whether the text starts with `[`, after any byte order mark and whitespace. The rest of the text is not validated.
  package var isArray: Bool {
    let start = Grammar.valueStart(bytes.span)
    return start < bytes.count && bytes.span[start] == ASCII.openBracket
  }

  /// Returns the next element, or nil at the end of the array. Anything but whitespace after the array is an error.
  ///
  /// - Throws: The first syntax error, with its offset in the whole text. Do not call `next` again after an error.
  package mutating func next() throws(JSONError) -> JSONValue? {
    let bytes = bytes
    let span = bytes.span
    switch state {
    case .start:
      offset = Grammar.valueStart(span)
      guard offset < span.count else { throw JSONError(.unexpectedEnd, at: offset) }
      guard span[offset] == ASCII.openBracket else { throw JSONError(.expectedValue, at: offset) }
      offset = Grammar.skipWhitespace(span, from: offset + 1)
      state = .elements
      if offset < span.count, span[offset] == ASCII.closeBracket { return try end() }
    case .elements:
      offset = Grammar.skipWhitespace(span, from: offset)
      guard offset < span.count else { throw JSONError(.unexpectedEnd, at: offset) }
      if span[offset] == ASCII.closeBracket { return try end() }
      guard span[offset] == ASCII.comma else { throw JSONError(.expectedCommaOrBracket, at: offset) }
      offset = Grammar.skipWhitespace(span, from: offset + 1)
    case .end: return nil
    }
    let start = offset
    offset = try Grammar.value(span, from: start, remainingDepth: JSONLimits.depth - 1)
    return JSONValue(trusted: bytes[bytes.startIndex + start..<bytes.startIndex + offset])
  }

  /// Consumes the closing bracket and checks that only whitespace follows. Always returns nil, so that `next` can write
  /// `return try end()`.
  private mutating func end() throws(JSONError) -> JSONValue? {
    state = .end
    offset = Grammar.skipWhitespace(bytes.span, from: offset + 1)
    guard offset == bytes.count else { throw JSONError(.trailingBytes, at: offset) }
    return nil
  }
}
