/// Finds the `xml:base` attributes that apply to an element of an XML document, or of a fragment of that document that
/// was parsed again with the HTML parser.
///
/// The methods subtract their cost from `work`, the remaining budget of steps that limits the caller's CPU time.
struct XMLBases: Sendable {
  private static let attribute = "xml:base"

  /// The `xml:base` values of the XML elements that have children. An ancestor's value applies only if it is in this
  /// set: the HTML parser leaves an empty element such as `<summary/>` open, so its later siblings wrongly appear to be
  /// its descendants.
  private let basesOfParents: Set<ArraySlice<UInt8>>
  /// The values inherited from outside the tree, if it was built from a fragment of the XML.
  private var inheritedBases: [String] = []

  /// Returns nil if the document has no `xml:base` attribute.
  init?(of xml: HTMLDocument) {
    guard let name = xml.nameID(Self.attribute) else { return nil }
    let parents = (0..<Node(xml.nodeCount)).lazy.filter { xml.firstChild(of: $0) != nil }
    basesOfParents = Set(parents.compactMap { xml.attribute(name, of: $0) })
  }

  /// Returns the bases for a tree that is built from the content of `node`.
  func inside(_ node: Node, of xml: HTMLDocument, work: inout Int) -> XMLBases {
    var inner = self
    inner.inheritedBases = values(node, in: xml, work: &work)
    return inner
  }

  /// Returns the `xml:base` values of the element's ancestors and of the element itself, outermost first.
  func values(_ element: Node, in document: HTMLDocument, work: inout Int) -> [String] {
    var bases = inheritedBases
    if let name = document.nameID(Self.attribute) {
      for node in Array(sequence(first: element, next: document.parent)).reversed() {
        let base = document.attribute(name, of: node)
        work -= 1 + document.attributes(of: node).count + (base?.count ?? 0)
        if let base, node == element || basesOfParents.contains(base) {
          bases.append(String(decoding: base, as: UTF8.self))
        }
      }
    }
    // Charge for the caller's resolution of these URLs too. That cost is quadratic, because each base is parsed
    // together with all the previous ones.
    work -= bases.count * bases.reduce(SelectorOutput.urlSteps) { $0 + $1.utf8.count }
    return bases
  }
}
