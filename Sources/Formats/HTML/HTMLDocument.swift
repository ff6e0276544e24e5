package import XML

/// A page's tree, as a browser without scripts builds it. Any input is a document.
///
/// The nodes are in an arena: node 0 is the document, and IDs are not in document order. The tree can be as deep as
/// the input is long. It has no node for the doctype, and a `template` has its contents as children.
package struct HTMLDocument: Sendable {
  package typealias Node = Int32

  package enum Kind: Sendable { case document, element, text, comment }

  private let tree: NodeArena
  /// Nil unless they were collected, which saves a second pass of the tokenizer.
  package let links: PageLinks?
  /// In the tree of a page's start, the innermost element that is still open.
  let openElement: Node?
  /// Whether the XML parser has built it.
  private var isXML = false
  /// As in `XMLTreeBuilder`.
  private(set) var rangesWithCDATA: [Node: Range<Int>] = [:]
  /// Nil in a page, where `xml:base` has no meaning.
  private var xmlBases: XMLBases?

  /// - Parameters:
  ///   - isXML: for XHTML, whose `<script/>` is empty. By HTML's rules, it would hide the rest of the page.
  ///   - isEnough: is asked a few times about the tree so far, to which the rest of the page could only append. If it
  ///     returns true, that tree is the document.
  package init(
    _ utf8: [UInt8], isXML: Bool = false, collectsLinks: Bool = false, until isEnough: ((HTMLDocument) -> Bool)? = nil
  ) {
    self = utf8.withUnsafeBufferPointer {
      TreeBuilder.build($0, isXML: isXML, collectsLinks: collectsLinks, until: isEnough)
    }
  }

  /// Nil for XHTML, which needs HTML's rules for its scripts and tables.
  package init?(xml utf8: [UInt8]) throws(XMLError) {
    guard let built = try XMLTreeBuilder.build(utf8) else { return nil }
    self.init(built.tree)
    isXML = true
    rangesWithCDATA = built.rangesWithCDATA
    xmlBases = XMLBases(of: self)
  }

  /// The HTML parser's tree of what is inside a node of XML.
  init(_ utf8: [UInt8], isXML: Bool = false, inside node: Node, of xml: HTMLDocument, work: inout Int) {
    self.init(utf8, isXML: isXML)
    xmlBases = xml.xmlBases?.inside(node, of: xml, work: &work)
  }

  init(_ tree: NodeArena, links: PageLinks? = nil, openElement: Node? = nil) {
    (self.tree, self.links, self.openElement) = (tree, links, openElement)
  }

  /// A copy in which the nodes keep their IDs.
  func edited(_ edit: (inout NodeArena) -> Void) -> HTMLDocument {
    var copy = tree
    edit(&copy)
    var document = HTMLDocument(copy)
    document.xmlBases = xmlBases
    return document
  }

  /// An upper bound of the IDs; some below it may belong to no node of the tree.
  package var nodeCount: Int { tree.count }

  package func kind(of node: Node) -> Kind { tree[node].kind }
  package func parent(of node: Node) -> Node? { present(tree[node].parent) }
  package func firstChild(of node: Node) -> Node? { present(tree[node].firstChild) }
  package func lastChild(of node: Node) -> Node? { present(tree[node].lastChild) }
  package func nextSibling(of node: Node) -> Node? { present(tree[node].next) }
  package func previousSibling(of node: Node) -> Node? { present(tree[node].previous) }

  /// For a node that is no element, an ID that equals no name's.
  package func name(of node: Node) -> NameID { tree[node].name }

  /// If nil, no element or attribute of the document has this name.
  package func nameID(_ lowercased: String) -> NameID? { tree.names.id(of: Array(lowercased.utf8)) }

  package func text(of name: NameID) -> String {
    name.index < 0 ? "" : String(decoding: tree.names[name], as: UTF8.self)
  }

  /// With character references decoded. Takes time in proportion to the number of the element's attributes.
  package func attribute(_ name: NameID, of node: Node) -> ArraySlice<UInt8>? { tree.attribute(name, of: node) }

  package func attributes(of node: Node) -> some Collection<(name: NameID, value: ArraySlice<UInt8>)> {
    tree.attributes[tree[node].attributes].lazy.map { [bytes = tree.bytes] in ($0.name, bytes[$0.value.range]) }
  }

  /// Whether any element has such an attribute. This is much faster than a walk.
  func containsAttribute(_ name: NameID, where matches: (ArraySlice<UInt8>) -> Bool) -> Bool {
    tree.attributes.contains { $0.name == name && matches(tree.bytes[$0.value.range]) }
  }

  /// The content of a text or comment node, with character references decoded. A whole page merges adjacent text.
  package func data(of node: Node) -> ArraySlice<UInt8> { tree.bytes[tree[node].data] }

  /// The first `<base href>`. Takes time in proportion to the number of nodes.
  package var baseReference: String? {
    guard let href = nameID("href") else { return nil }
    let base = (0..<Node(nodeCount)).first { name(of: $0) == Tag.base.name && attribute(href, of: $0) != nil }
    return base.flatMap { attribute(href, of: $0) }.map { String(decoding: $0, as: UTF8.self) }
  }

  /// The `xml:base` attributes that apply to an element's URLs, from the outermost.
  func bases(of element: Node, work: inout Int) -> [String] { xmlBases?.around(element, in: self, work: &work) ?? [] }

  /// The tree of the HTML that an element of a feed has as its text; nil for any other element.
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

  /// Whether the element has an attribute of this value, ignoring ASCII case.
  func has(_ name: NameID, _ lowercased: StaticString, _ element: Node) -> Bool {
    attribute(name, of: element)?.equals(lowercased) == true
  }

  /// An attribute that is a non-negative integer, up to its tenth digit.
  func number(in name: NameID, of node: Node) -> Int? {
    let digits = attribute(name, of: node)?.drop(while: \.isSpace).prefix(10).prefix { $0 &- 0x30 < 10 } ?? []
    return digits.isEmpty ? nil : digits.reduce(0) { 10 * $0 + Int($1 - 0x30) }
  }

  enum Visit { case start, end }

  /// Visits `root` and its descendants in document order, without recursion.
  ///
  /// - Parameter visit: at a node's start, returns whether its children and then its end are visited.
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

  private func present(_ node: Node) -> Node? { node < 0 ? nil : node }
}
