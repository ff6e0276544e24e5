/// The part of a page that a reader came for, without navigation and other boilerplate.
package struct MainContent {
  /// With less text, the choice has probably missed.
  private static let leastText = 200

  private let document: HTMLDocument
  private var roots: [Node]
  /// By node.
  private var isOmitted: [Bool]

  /// Chooses by landmarks. Takes time in proportion to the size of the document.
  package init(of document: HTMLDocument) {
    self.document = document
    isOmitted = (0..<Node(document.nodeCount)).map { Self.isBoilerplate($0, in: document) }
    var (text, main, articles) = ([Int](repeating: 0, count: document.nodeCount), Node?.none, [Node]())
    document.walk(0) { [isOmitted] node, visit in
      guard visit == .start else {
        if let parent = document.parent(of: node) { text[Int(parent)] += text[Int(node)] }
        return false
      }
      guard !isOmitted[Int(node)], ElementRole(of: node, in: document) != .hidden else { return false }
      text[Int(node)] = document.data(of: node).count { $0 > 0x20 }
      if document.name(of: node) == Tag.main.name || document.attribute(.role, of: node)?.equals("main") == true {
        main = main ?? node
      }
      if document.name(of: node) == Tag.article.name { articles.append(node) }
      return true
    }
    let outer = main ?? 0
    let root = articles.first { (text[Int(outer)] / 2 + 1...text[Int(outer)] + 1).contains(text[Int($0)]) } ?? outer
    roots = [root]
    if text[Int(root)] <= Self.leastText { (roots, isOmitted) = ([0], isOmitted.map { _ in false }) }
  }

  /// The elements that a selector has chosen, whole. Nil if there are none.
  package init?(_ items: PageItems) {
    guard !items.elements.isEmpty else { return nil }
    (document, roots) = (items.document, items.outermost)
    isOmitted = (0..<Node(document.nodeCount)).map { items.document.name(of: $0) == Tag.noscript.name }
  }

  /// Subtracts its steps from `work`, and returns nil when that is used up.
  package func markdown(work: inout Int, resolve: URLResolver) -> String? {
    let text = MarkdownWriter.markdown(of: roots, in: document, work: &work, resolve: resolve) { isOmitted[Int($0)] }
    return work >= 0 ? text : nil
  }

  private static func isBoilerplate(_ node: Node, in document: HTMLDocument) -> Bool {
    guard document.kind(of: node) == .element else { return false }
    let role = document.attribute(.role, of: node) ?? []
    return [.noscript, .nav, .aside, .footer, .button, .dialog].contains(Tag(document.name(of: node)))
      || document.attribute(.hidden, of: node) != nil
      || document.attribute(.ariaHidden, of: node)?.equals("true") == true
      || role.equals("navigation") || role.equals("banner") || role.equals("contentinfo")
  }
}
