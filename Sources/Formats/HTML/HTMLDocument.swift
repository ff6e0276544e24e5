package import XML

/// A parsed document tree, on which CSS selectors and Markdown conversion run. For HTML, it is the DOM tree that a
/// browser with scripting disabled would build, and parsing never fails. XML documents, such as feeds, are represented
/// by this type too.
///
/// The nodes are stored in an arena, and a `Node` is an ID in it: node 0 is the document, and IDs are not in document
/// order. Element and attribute names are interned as `NameID`s. The depth of the tree is bounded only by the length of
/// the input. There is no doctype node, and a `template` has its contents as children.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from that budget.
package struct HTMLDocument: Sendable {
  package typealias Node = Int32

  package enum Kind: Sendable { case document, element, text, comment }

  private let tree: NodeArena
  /// The page's links; nil unless `collectsLinks` was set. Collecting them while parsing saves a second tokenizer pass.
  package let links: PageLinks?
  /// The innermost element that is still open, if only a prefix of the page has been parsed.
  let openElement: Node?
  /// Whether the XML parser built this document.
  private var isXML = false
  /// The byte range in the XML source of each element that contains a CDATA section at any depth. `ItemRows` uses it to
  /// parse such an element again as HTML.
  private(set) var rangesWithCDATA: [Node: Range<Int>] = [:]
  /// The document's `xml:base` attributes. Nil in an HTML page, where `xml:base` has no meaning.
  private var xmlBases: XMLBases?

  /// Parses a page with the HTML parser.
  ///
  /// - Parameters:
  ///   - isXHTML: true for XHTML, to make the HTML parser honor self-closing tags and CDATA sections. Without it,
  ///     `<script/>` would stay open and swallow the rest of the page.
  ///   - shouldStop: called with the partial tree at a few checkpoints, where the rest of the page can only append
  ///     nodes. If it returns true, parsing stops and the partial tree becomes the document. The exception is a page in
  ///     which a later `html` or `body` tag might still add attributes; such a page is parsed in full.
  package init(
    _ utf8: [UInt8], isXHTML: Bool = false, collectsLinks: Bool = false,
    until shouldStop: ((HTMLDocument) -> Bool)? = nil
  ) {
    self = utf8.withUnsafeBufferPointer {
      TreeBuilder.build($0, isXHTML: isXHTML, collectsLinks: collectsLinks, until: shouldStop)
    }
  }

  /// Parses a document with the XML parser. Returns nil for XHTML. Use the HTML parser for that, since its scripts and
  /// tables need HTML's rules.
  package init?(xml utf8: [UInt8]) throws(XMLError) {
    guard let built = try XMLTreeBuilder.build(utf8) else { return nil }
    self.init(built.tree)
    isXML = true
    rangesWithCDATA = built.rangesWithCDATA
    xmlBases = XMLBases(of: self)
  }

  /// Parses HTML that is embedded in `node` of an XML document. The result inherits the `xml:base` values that apply to
  /// that node.
  init(_ utf8: [UInt8], isXHTML: Bool = false, inside node: Node, of xml: HTMLDocument, work: inout Int) {
    self.init(utf8, isXHTML: isXHTML)
    xmlBases = xml.xmlBases?.inside(node, of: xml, work: &work)
  }

  init(_ tree: NodeArena, links: PageLinks? = nil, openElement: Node? = nil) {
    self.tree = tree
    self.links = links
    self.openElement = openElement
  }

  /// Returns an edited copy of the tree, in which the nodes keep their IDs. Of the other properties, only `xmlBases` is
  /// copied.
  func edited(_ edit: (inout NodeArena) -> Void) -> HTMLDocument {
    var copy = tree
    edit(&copy)
    var document = HTMLDocument(copy)
    document.xmlBases = xmlBases
    return document
  }

  /// The exclusive upper bound of the node IDs. Some IDs below it may not be attached to the tree.
  package var nodeCount: Int { tree.count }

  package func kind(of node: Node) -> Kind { tree[node].kind }
  package func parent(of node: Node) -> Node? { nilIfAbsent(tree[node].parent) }
  package func firstChild(of node: Node) -> Node? { nilIfAbsent(tree[node].firstChild) }
  package func lastChild(of node: Node) -> Node? { nilIfAbsent(tree[node].lastChild) }
  package func nextSibling(of node: Node) -> Node? { nilIfAbsent(tree[node].next) }
  package func previousSibling(of node: Node) -> Node? { nilIfAbsent(tree[node].previous) }

  /// Returns the element's name. For any other kind of node, returns an ID that matches no name.
  package func name(of node: Node) -> NameID { tree[node].name }

  /// Returns the ID of a name, which must be lowercase. Nil means that no element or attribute of the document has this
  /// name. The names in `NameTable.standard` have an ID even if they do not occur.
  package func nameID(_ lowercased: String) -> NameID? { tree.names.id(of: Array(lowercased.utf8)) }

  package func text(of name: NameID) -> String {
    name.index < 0 ? "" : String(decoding: tree.names[name], as: UTF8.self)
  }

  /// Returns an attribute's value, with character references decoded. Linear in the element's number of attributes.
  package func attribute(_ name: NameID, of node: Node) -> ArraySlice<UInt8>? { tree.attribute(name, of: node) }

  package func attributes(of node: Node) -> some Collection<(name: NameID, value: ArraySlice<UInt8>)> {
    tree.attributes[tree[node].attributes].lazy.map { [bytes = tree.bytes] in ($0.name, bytes[$0.value.range]) }
  }

  /// Returns whether any element has an attribute `name` whose value satisfies `matches`. This is much faster than
  /// walking the tree.
  func containsAttribute(_ name: NameID, where matches: (ArraySlice<UInt8>) -> Bool) -> Bool {
    tree.attributes.contains { $0.name == name && matches(tree.bytes[$0.value.range]) }
  }

  /// Returns the content of a text or comment node, with character references decoded. Adjacent text nodes are merged
  /// only at the end of the input, so in a partial tree one run of text may span several nodes.
  package func data(of node: Node) -> ArraySlice<UInt8> { tree.bytes[tree[node].data] }

  /// The `href` of the first `base` element that has one. Takes time in proportion to the number of nodes.
  package var baseReference: String? {
    guard let href = nameID("href") else { return nil }
    let base = (0..<Node(nodeCount)).first { name(of: $0) == Tag.base.name && attribute(href, of: $0) != nil }
    return base.flatMap { attribute(href, of: $0) }.map { String(decoding: $0, as: UTF8.self) }
  }

  /// Returns the `xml:base` values that apply to an element's URLs, outermost first.
  func bases(of element: Node, work: inout Int) -> [String] { xmlBases?.values(element, in: self, work: &work) ?? [] }

  /// Parses the text of an XML element, such as a feed item's description, as HTML. Returns nil in these cases:
  /// - The document is not XML, or the element does not have exactly one child.
  /// - The element holds code, as `code` and `pre` do.
  /// - The text has neither tags nor character references.
  /// - The `work` budget is exhausted.
  func embeddedHTML(in element: Node, work: inout Int) -> HTMLDocument? {
    guard isXML, let text = firstChild(of: element), text == lastChild(of: element),
      ![.code, .preformatted].contains(ElementRole(of: element, in: self))
    else { return nil }
    let source = Array(data(of: text))
    work -= source.count
    let hasTags = source.withUnsafeBufferPointer {
      ["</", "/>", "<br", "<img ", "<p>"].contains(where: $0.contains(word:))
    }
    guard work >= 0, hasTags || CharacterReferences.decoded(source) != source else { return nil }
    return HTMLDocument(source, inside: element, of: self, work: &work)
  }

  func children(of node: Node) -> some Sequence<Node> {
    sequence(state: firstChild(of: node)) { next in
      defer { next = next.flatMap(nextSibling) }
      return next
    }
  }

  func firstElement(in node: Node) -> Node? { children(of: node).first { kind(of: $0) == .element } }

  func nextElement(after node: Node) -> Node? {
    sequence(first: node, next: nextSibling).dropFirst().first { kind(of: $0) == .element }
  }

  func elements(in node: Node) -> some Sequence<Node> { children(of: node).lazy.filter { kind(of: $0) == .element } }

  /// Returns whether the element's attribute `name` has the value `lowercased`, ignoring ASCII case.
  func hasAttribute(_ name: NameID, _ lowercased: StaticString, _ element: Node) -> Bool {
    attribute(name, of: element)?.equals(lowercased) == true
  }

  /// Parses the digits at the start of an attribute's value, at most ten, after any whitespace. Returns nil if there
  /// are none.
  func number(in name: NameID, of node: Node) -> Int? {
    let digits = attribute(name, of: node)?.drop(while: \.isSpace).prefix(10).prefix { $0 &- 0x30 < 10 } ?? []
    return digits.isEmpty ? nil : digits.reduce(0) { 10 * $0 + Int($1 - 0x30) }
  }

  enum Visit { case start, end }

  /// Visits `root` and its descendants in document order, without recursion.
  ///
  /// - Parameter visit: called at each node's start and end. Returning false at the start skips the node's children and
  ///   its end.
  @inline(__always)
  func walk(_ root: Node, _ visit: (Node, Visit) -> Bool) {
    var node = root
    while true {
      if visit(node, .start) {
        if let child = firstChild(of: node) {
          node = child
          continue
        }
        _ = visit(node, .end)
      }
      while node != root, nextSibling(of: node) == nil {
        node = parent(of: node) ?? root
        _ = visit(node, .end)
      }
      guard node != root, let sibling = nextSibling(of: node) else { return }
      node = sibling
    }
  }

  private func nilIfAbsent(_ node: Node) -> Node? { node < 0 ? nil : node }
}
