/// One JSON value as the bytes it was written in, checked once and never copied.
///
/// Nothing is decoded before it is asked for: a lookup steps over the bytes, and a part is a slice of the whole. A
/// slice keeps the whole text alive, so what is kept for long should be kept as its `detached` copy. Where an object
/// names a member twice the last one counts. Two values are equal when they mean the same: numbers by value, objects
/// whatever the order of their members, strings after their escapes.
@usableFromInline package struct JSONValue: Sendable {
  /// Without white space around it; inside it the author's spacing stays.
  @usableFromInline package let bytes: ArraySlice<UInt8>

  @usableFromInline package enum Kind: String, Sendable {
    case object, array, string, number, bool, null
  }

  /// Checks that the bytes are one value (RFC 8259) in UTF-8, white space around it allowed.
  package static func parse(
    _ bytes: ArraySlice<UInt8>, depthLimit: Int = JSONLimits.depth
  ) throws(JSONError) -> JSONValue {
    let range = try Grammar.document(bytes.span, depthLimit: depthLimit)
    return JSONValue(trusted: bytes[offsets: range])
  }

  /// The same, and gives an object's members while it checks them, which saves a second walk over the bytes.
  ///
  /// - Parameter member: what it is given counts once the whole is checked: when this throws, some of an object's
  ///   members may have been given.
  package static func parse(
    _ bytes: ArraySlice<UInt8>, depthLimit: Int = JSONLimits.depth, eachMember member: (JSONKey, JSONValue) -> Void
  ) throws(JSONError) -> JSONValue {
    let span = bytes.span
    let start = Grammar.beginning(span)
    guard start < span.count, span[start] == ASCII.openBrace else { return try parse(bytes, depthLimit: depthLimit) }
    let end = try Grammar.object(span, from: start, depth: depthLimit) { name, value in
      let hasEscape = StringScan.plainRun(span, from: name.lowerBound, isUTF8: true) < name.upperBound
      member(JSONKey(raw: bytes[offsets: name], hasEscape: hasEscape), JSONValue(trusted: bytes[offsets: value]))
    }
    let rest = Grammar.space(span, from: end)
    guard rest == span.count else { throw JSONError(.trailingBytes, at: rest) }
    return JSONValue(trusted: bytes[offsets: start..<end])
  }

  package static func parse(_ bytes: [UInt8], depthLimit: Int = JSONLimits.depth) throws(JSONError) -> JSONValue {
    try parse(bytes[...], depthLimit: depthLimit)
  }

  package static func parse(_ text: String, depthLimit: Int = JSONLimits.depth) throws(JSONError) -> JSONValue {
    try parse(Array(text.utf8)[...], depthLimit: depthLimit)
  }

  /// Takes bytes that were checked before and have no white space around them; a lie here traps later.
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

  /// Nil unless the value is `true` or `false`.
  package var bool: Bool? { kind == .bool ? bytes[bytes.startIndex] == UInt8(ascii: "t") : nil }

  /// The text of a string with its escapes resolved; nil for every other kind.
  package var string: String? {
    guard case .string = kind else { return nil }
    let span = bytes.span
    let hasEscape = StringScan.plainRun(span, from: 1, isUTF8: true) < span.count - 1
    return JSONKey.string(span.extracting(1..<span.count - 1), hasEscape: hasEscape)
  }

  /// Is it the string `text`? Without making a String.
  package func isString(_ text: StaticString) -> Bool {
    guard case .string = kind else { return false }
    let span = bytes.span
    let hasEscape = StringScan.plainRun(span, from: 1, isUTF8: true) < span.count - 1
    return JSONKey.names(span.extracting(1..<span.count - 1), hasEscape: hasEscape, text.bytes)
  }

  /// A copy that keeps nothing else alive.
  package var detached: JSONValue { JSONValue(trusted: Array(bytes)[...]) }

  /// A copy without the whitespace between tokens.
  package var compacted: JSONValue {
    var (isText, isEscaped) = (false, false)
    let tokens = bytes.filter { byte in
      defer {
        isText = byte == UInt8(ascii: "\"") && !isEscaped ? !isText : isText
        isEscaped = byte == UInt8(ascii: "\\") && !isEscaped
      }
      return isText || byte > 0x20
    }
    return JSONValue(trusted: tokens[...])
  }

  /// Whether there is no line break in it. A line break can only be whitespace.
  package var isOneLine: Bool { !StringScan.hasLineBreak(bytes.span) }

  /// The bytes as text, for messages.
  package var text: String { String(decoding: bytes, as: UTF8.self) }
}

extension JSONValue: CustomStringConvertible {
  @usableFromInline package var description: String { text }
}
