/// Finds the `xml:base` attributes around an element of XML, also in a tree that the HTML parser has built from it.
struct XMLBases: Sendable {
  private static let attribute = "xml:base"

  /// The values of the XML's elements that have content. The HTML parser leaves `<summary/>` open, so in its tree an
  /// empty element seems to enclose its siblings.
  private let enclosing: Set<ArraySlice<UInt8>>
  /// For the tree of a part of the XML, those around that part.
  private var outer: [String] = []

  /// Nil if the document has none.
  init?(of xml: HTMLDocument) {
    guard let name = xml.nameID(Self.attribute) else { return nil }
    let parents = (0..<Node(xml.nodeCount)).lazy.filter { xml.firstChild(of: $0) != nil }
    enclosing = Set(parents.compactMap { xml.attribute(name, of: $0) })
  }

  /// For a tree of what is inside the node.
  func inside(_ node: Node, of xml: HTMLDocument, work: inout Int) -> XMLBases {
    var inner = self
    inner.outer = around(node, in: xml, work: &work)
    return inner
  }

  /// From the outermost, and with the element's own.
  func around(_ element: Node, in document: HTMLDocument, work: inout Int) -> [String] {
    var bases = outer
    if let name = document.nameID(Self.attribute) {
      for node in Array(sequence(first: element, next: document.parent)).reversed() {
        let base = document.attribute(name, of: node)
        work -= 1 + document.attributes(of: node).count + (base?.count ?? 0)
        if let base, node == element || enclosing.contains(base) { bases.append(String(decoding: base, as: UTF8.self)) }
      }
    }
    // A resolver parses each of them together with all before it.
    work -= bases.count * bases.reduce(SelectorOutput.urlSteps) { $0 + $1.utf8.count }
    return bases
  }
}
