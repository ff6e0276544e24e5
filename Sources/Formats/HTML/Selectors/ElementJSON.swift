package import JSON

/// Extracts JSON from an element's text, such as JSON-LD in a script, for a selector that ends in `::json()`.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from the budget.
enum ElementJSON {
  /// The maximum nesting depth of the JSON. The extracted value is later embedded in a larger JSON result, which must
  /// stay within `JSONLimits.depth`, so this limit is lower.
  private static let depthLimit = JSONLimits.depth - 16

  /// Parses the element's text as JSON and returns the value at `pointer`. Returns nil if the text is not valid JSON,
  /// the value does not exist, or the `work` budget is exhausted.
  static func value(at pointer: JSONPointer, in element: Node, of document: HTMLDocument, work: inout Int) -> JSONValue?
  {
    var text: [UInt8] = []
    document.walk(element) { node, _ in
      work -= 1
      // Server-side templates often write unescaped line breaks and tabs into JSON strings, which makes the JSON
      // invalid. Replacing all whitespace with spaces lets it parse.
      if document.kind(of: node) == .text { text += document.data(of: node).lazy.map { $0.isSpace ? 0x20 : $0 } }
      return document.kind(of: node) == .element && work >= 0
    }
    work -= text.count / 8
    guard work >= 0, let root = try? JSONValue.parse(text, depthLimit: depthLimit) else { return nil }
    return pointer.value(in: root, work: &work)
  }
}

extension JSONPointer {
  /// Parses a JSON pointer, or returns nil if it is invalid. `/` selects the whole value, as the empty pointer does.
  /// This differs from RFC 6901, where `/` selects the member whose name is empty.
  package init?(selecting text: String) {
    guard let pointer = try? JSONPointer(text == "/" ? "" : text) else { return nil }
    self = pointer
  }

  /// Returns the value at this pointer in `root`, without insignificant whitespace, and subtracts the cost from `work`.
  /// Returns nil if the value does not exist or the `work` budget does not cover the lookup.
  package func value(in root: JSONValue, work: inout Int) -> JSONValue? {
    work -= 1 + tokens.count * root.bytes.count / 32
    guard work >= 0, let value = root.at(self) else { return nil }
    work -= value.bytes.count
    return value.compacted
  }
}
