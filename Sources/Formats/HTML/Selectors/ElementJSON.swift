package import JSON

/// The JSON in an element's text, such as JSON-LD in a script.
enum ElementJSON {
  /// A value must fit into an item of a result.
  private static let depthLimit = JSONLimits.depth - 16

  /// Nil if the text is not JSON, or has nothing at the pointer.
  static func value(at pointer: JSONPointer, in element: Node, of document: HTMLDocument, work: inout Int) -> JSONValue?
  {
    var text: [UInt8] = []
    document.walk(element) { node, _ in
      work -= 1
      // Templates write line breaks and tabs into strings, where JSON does not allow them.
      if document.kind(of: node) == .text { text += document.data(of: node).lazy.map { $0.isSpace ? 0x20 : $0 } }
      return document.kind(of: node) == .element && work >= 0
    }
    work -= text.count / 8
    guard work >= 0, let whole = try? JSONValue.parse(text, depthLimit: depthLimit) else { return nil }
    return pointer.value(in: whole, work: &work)
  }
}

extension JSONPointer {
  /// As with `--rows`, `/` is the whole value too.
  package init?(selecting text: String) {
    guard let pointer = try? JSONPointer(text == "/" ? "" : text) else { return nil }
    self = pointer
  }

  /// The value at this pointer, without the page's indentation. Subtracts its steps from `work`.
  package func value(in whole: JSONValue, work: inout Int) -> JSONValue? {
    work -= 1 + tokens.count * whole.bytes.count / 32
    guard work >= 0, let value = whole.at(self) else { return nil }
    work -= value.bytes.count
    return value.compacted
  }
}
