/// A JSON value (RFC 8259), stored as a zero-copy slice of its source text. The text is validated once, by `parse`.
///
/// Decoding is lazy: a lookup scans the bytes and returns a nested value as a slice of the same buffer. A slice keeps
/// the whole buffer alive, so use `detached` for a value that is stored for a long time. If an object has duplicate
/// member names, the last one wins.
///
/// Equality is semantic: numbers are compared by value, objects regardless of member order, and strings after
/// unescaping.
@usableFromInline package struct JSONValue: Sendable {
  /// The UTF-8 text of the value, without surrounding whitespace. Whitespace inside the value is preserved.
  @usableFromInline package let bytes: ArraySlice<UInt8>

  @usableFromInline package enum Kind: String, Sendable {
    case object, array, string, number, bool, null
  }

  /// Parses `bytes` as exactly one JSON value (RFC 8259) in UTF-8. Surrounding whitespace is allowed.
  package static func parse(
    _ bytes: ArraySlice<UInt8>, depthLimit: Int = JSONLimits.depth
  ) throws(JSONError) -> JSONValue {
    let range = try Grammar.document(bytes.span, depthLimit: depthLimit)
    return JSONValue(trusted: bytes[offsets: range])
  }

  /// Parses `bytes` and, if the value is an object, passes its members to `member` during validation. This saves the
  /// caller a second pass over the object.
  ///
  /// - Parameter member: Called for each top-level member. If parsing throws, the caller must discard any members that
  ///   it has already received.
  package static func parse(
    _ bytes: ArraySlice<UInt8>, depthLimit: Int = JSONLimits.depth, eachMember member: (JSONKey, JSONValue) -> Void
  ) throws(JSONError) -> JSONValue {
    let span = bytes.span
    let start = Grammar.valueStart(span)
    guard start < span.count, span[start] == ASCII.openBrace else { return try parse(bytes, depthLimit: depthLimit) }
    let end = try Grammar.object(span, from: start, remainingDepth: depthLimit) { name, value in
      let hasEscape = StringScan.endOfPlainText(span, from: name.lowerBound, isUTF8: true) < name.upperBound
      member(JSONKey(raw: bytes[offsets: name], hasEscape: hasEscape), JSONValue(trusted: bytes[offsets: value]))
    }
    let rest = Grammar.skipWhitespace(span, from: end)
    guard rest == span.count else { throw JSONError(.trailingBytes, at: rest) }
    return JSONValue(trusted: bytes[offsets: start..<end])
  }

  package static func parse(_ bytes: [UInt8], depthLimit: Int = JSONLimits.depth) throws(JSONError) -> JSONValue {
    try parse(bytes[...], depthLimit: depthLimit)
  }

  package static func parse(_ text: String, depthLimit: Int = JSONLimits.depth) throws(JSONError) -> JSONValue {
    try parse(Array(text.utf8)[...], depthLimit: depthLimit)
  }

  /// Wraps `bytes` without validating them. They must be one valid JSON value without surrounding whitespace; otherwise
  /// a later access may trap.
  @inlinable package init(trusted bytes: ArraySlice<UInt8>) { self.bytes = bytes }

  @inlinable package var kind: Kind {
    switch bytes[bytes.startIndex] {
    case UInt8(ascii: "{"): .object
    case UInt8(ascii: "["): .array
    case UInt8(ascii: "\""): .string
    case UInt8(ascii: "t"), UInt8(ascii: "f"): .bool
    case UInt8(ascii: "n"): .null
    default: .number
    }
  }

  @inlinable package var isNull: Bool { bytes[bytes.startIndex] == UInt8(ascii: "n") }

  /// The Boolean value, or nil if the value is neither `true` nor `false`.
  package var bool: Bool? { kind == .bool ? bytes[bytes.startIndex] == UInt8(ascii: "t") : nil }

  /// The unescaped contents of a string, or nil if the value is not a string.
  package var string: String? {
    guard case .string = kind else { return nil }
    let span = bytes.span
    let hasEscape = StringScan.endOfPlainText(span, from: 1, isUTF8: true) < span.count - 1
    return JSONKey.string(span.extracting(1..<span.count - 1), hasEscape: hasEscape)
  }

  /// Returns whether the value is a string equal to `text`, without creating a `String`.
  package func isString(_ text: StaticString) -> Bool {
    guard case .string = kind else { return false }
    let span = bytes.span
    let hasEscape = StringScan.endOfPlainText(span, from: 1, isUTF8: true) < span.count - 1
    return JSONKey.matches(span.extracting(1..<span.count - 1), hasEscape: hasEscape, text.bytes)
  }

  /// A copy with its own storage, which does not keep the source buffer alive.
  package var detached: JSONValue { JSONValue(trusted: Array(bytes)[...]) }

  /// A copy without the whitespace between tokens.
  package var compacted: JSONValue {
    var isInString = false
    var isEscaped = false
    let tokens = bytes.filter { byte in
      defer {
        isInString = byte == UInt8(ascii: "\"") && !isEscaped ? !isInString : isInString
        isEscaped = byte == UInt8(ascii: "\\") && !isEscaped
      }
      return isInString || byte > 0x20
    }
    return JSONValue(trusted: tokens[...])
  }

  /// Whether the text contains no line break. In valid JSON, a line break can only be whitespace between tokens.
  package var isOneLine: Bool { !StringScan.hasLineBreak(bytes.span) }

  /// The JSON text of the value as a `String`, for example for an error message. A string value keeps its quotes and
  /// escapes.
  package var text: String { String(decoding: bytes, as: UTF8.self) }
}

extension JSONValue: CustomStringConvertible {
  @usableFromInline package var description: String { text }
}
