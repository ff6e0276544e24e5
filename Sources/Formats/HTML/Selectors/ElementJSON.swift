package import JSON

/// Extracts JSON from an element's text, such as JSON-LD in a script.
///
/// `work` is the remaining work budget, which bounds the CPU time per page. Functions subtract their cost from it.
enum ElementJSON {
  /// The maximum nesting depth. It is below the general JSON limit, because the value is later nested in a result
  /// document.
  private static let depthLimit = JSONLimits.depth - 16

  /// Returns the value at `pointer`, or nil if the text is not valid JSON or has no such value.
  static func value(at pointer: JSONPointer, in element: Node, of document: HTMLDocument, work: inout Int) -> JSONValue?
  {
    var text: [UInt8] = []
    document.walk(element) { node, _ in
      work -= 1
      // Server-side templates often write raw line breaks and tabs into JSON strings, which is invalid, so those
      // characters are replaced with spaces.
      if document.kind(of: node) == .text { text += document.data(of: node).lazy.map { $0.isSpace ? 0x20 : $0 } }
      return document.kind(of: node) == .element && work >= 0
    }
    work -= text.count / 8
    guard work >= 0, let root = try? JSONValue.parse(text, depthLimit: depthLimit) else { return nil }
    return pointer.value(in: root, work: &work)
  }
}

extension JSONPointer {
  /// Parses a JSON pointer. Unlike in RFC 6901, `/` selects the whole value, as the empty pointer does. The `--rows`
  /// command-line option has the same rule.
  package init?(selecting text: String) {
    guard let pointer = try? JSONPointer(text == "/" ? "" : text) else { return nil }
    self = pointer
  }

  /// Returns the value at this pointer, without insignificant whitespace. Charges its steps to the `work` budget.
  package func value(in root: JSONValue, work: inout Int) -> JSONValue? {
    work -= 1 + tokens.count * root.bytes.count / 32
    guard work >= 0, let value = root.at(self) else { return nil }
    work -= value.bytes.count
    return value.compacted
  }
}
