/// Finds the `xml:base` attributes that apply to an element, so that its relative URLs can be resolved. The element is
/// either in an XML document's own tree, or in a tree that the HTML parser built from all or part of that document. The
/// second kind lets CSS selectors match HTML that is embedded in XML, as in a feed entry.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from that budget.
struct XMLBases: Sendable {
  private static let attribute = "xml:base"

  /// The `xml:base` values of all XML elements that have children. An ancestor's value applies only if it is in this
  /// set: the HTML parser leaves an empty element such as `<summary/>` open, so its later siblings wrongly appear to be
  /// its descendants.
  private let basesOfNonEmptyElements: Set<ArraySlice<UInt8>>
  /// If the tree was built from the content of one XML element, the values of that element and its ancestors. Otherwise
  /// empty.
  private var inheritedBases: [String] = []

  /// Returns nil if the document has no `xml:base` attribute.
  init?(of xml: HTMLDocument) {
    guard let name = xml.nameID(Self.attribute) else { return nil }
    let parents = (0..<Node(xml.nodeCount)).lazy.filter { xml.firstChild(of: $0) != nil }
    basesOfNonEmptyElements = Set(parents.compactMap { xml.attribute(name, of: $0) })
  }

  /// Returns the bases for a tree that is built from the content of `node`.
  func inside(_ node: Node, of xml: HTMLDocument, work: inout Int) -> XMLBases {
    var inner = self
    inner.inheritedBases = values(node, in: xml, work: &work)
    return inner
  }

  /// Returns the `xml:base` values that apply to the element, outermost first: `inheritedBases`, then those of its
  /// ancestors, then its own.
  func values(_ element: Node, in document: HTMLDocument, work: inout Int) -> [String] {
    var bases = inheritedBases
    if let name = document.nameID(Self.attribute) {
      for node in Array(sequence(first: element, next: document.parent)).reversed() {
        let base = document.attribute(name, of: node)
        work -= 1 + document.attributes(of: node).count + (base?.count ?? 0)
        if let base, node == element || basesOfNonEmptyElements.contains(base) {
          bases.append(String(decoding: base, as: UTF8.self))
        }
      }
    }
    // The caller resolves these URLs, and that cost is charged here too. It is quadratic, because each base is resolved
    // against the result of all the previous ones.
    work -= bases.count * bases.reduce(SelectorOutput.urlResolutionCost) { $0 + $1.utf8.count }
    return bases
  }
}
