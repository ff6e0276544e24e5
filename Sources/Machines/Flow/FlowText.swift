package import JSON

/// Escapes data that is inserted into the arguments of a flow (a task that runs a scripted sequence of HTTP requests),
/// so that the flow treats `{{` in the data as literal text and not as a placeholder.
package enum FlowText {
  private static let brace = UInt8(ascii: "{")

  /// Replaces each `{{` with `\{{`.
  package static func escaped(_ text: [UInt8]) -> [UInt8] {
    var escaped: [UInt8] = []
    var remaining = text[...]
    while let start = remaining.firstMatch(of: [brace, brace]) {
      escaped += remaining[..<start]
      escaped += [UInt8(ascii: "\\"), brace, brace]
      remaining = remaining[(start + 2)...]
    }
    return escaped.isEmpty ? text : escaped + remaining
  }

  /// Escapes every string in the value. Member names are unchanged, because a flow does not expand placeholders in
  /// them.
  package static func escaped(_ value: JSONValue) -> JSONValue {
    // A JSON escape such as `\u007b` may hide a brace.
    let mayHaveBraces = [[brace, brace], Array("\\u".utf8)].contains { value.bytes.firstMatch(of: $0) != nil }
    return mayHaveBraces ? .writing { write(value, into: &$0) } : value
  }

  private static func write(_ value: JSONValue, into writer: inout JSONWriter) {
    switch value.kind {
    case .string:
      let text = Array((value.string ?? "").utf8)
      let escaped = escaped(text)
      guard escaped.count > text.count else { return writer.value(value) }
      writer.string(String(decoding: escaped, as: UTF8.self))
    case .array: writer.array { array in value.forEachElement { write($0, into: &array) } }
    case .object:
      writer.object { object in
        value.forEachMember { key, member in
          object.key(key.string)
          write(member, into: &object)
        }
      }
    case .number, .bool, .null: writer.value(value)
    }
  }
}
