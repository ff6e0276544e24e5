package import JSON

/// Extracts JSON from an element's text, such as JSON-LD in a script.
enum ElementJSON {
  /// The maximum nesting depth, which leaves headroom for embedding the value in an item of a result.
  private static let depthLimit = JSONLimits.depth - 16

  /// Returns the value at `pointer`, or nil if the text is not valid JSON or has no such value.
  static func value(at pointer: JSONPointer, in element: Node, of document: HTMLDocument, work: inout Int) -> JSONValue?
  {
    var text: [UInt8] = []
    document.walk(element) { node, _ in
      work -= 1
      // Templates write raw line breaks and tabs into strings, where JSON does not allow them, so they become spaces.
      if document.kind(of: node) == .text { text += document.data(of: node).lazy.map { $0.isSpace ? 0x20 : $0 } }
      return document.kind(of: node) == .element && work >= 0
    }
    work -= text.count / 8
    guard work >= 0, let whole = try? JSONValue.parse(text, depthLimit: depthLimit) else { return nil }
    return pointer.value(in: whole, work: &work)
  }
}

extension JSONPointer {
  /// Parses a JSON pointer. As with `--rows`, `/` also selects the whole value.
  package init?(selecting text: String) {
    guard let pointer = try? JSONPointer(text == "/" ? "" : text) else { return nil }
    self = pointer
  }

  /// Returns the value at this pointer, without insignificant whitespace. Charges its steps to the `work` budget.
  package func value(in whole: JSONValue, work: inout Int) -> JSONValue? {
    work -= 1 + tokens.count * whole.bytes.count / 32
    guard work >= 0, let value = whole.at(self) else { return nil }
    work -= value.bytes.count
    return value.compacted
  }
}
