/// The part of a page that a reader came for, without navigation and other boilerplate.
package struct MainContent {
  /// A choice with less text has missed, unless the page has no other prose.
  private static let leastText = 100

  private let document: HTMLDocument
  private var roots: [Node] = [0]
  /// By node.
  private var isOmitted: [Bool]

  /// Falls back to the landmarks alone, and then to the whole page. Takes time in proportion to the page's size.
  package init(of document: HTMLDocument) {
    self.document = document
    isOmitted = Array(repeating: false, count: document.nodeCount)
    let page = PageOutline(document)
    let declared = ContentChoice(landmarksOf: page)
    var guessed = declared
    guessed.applyGuesses()
    let choice = [guessed, declared].first {
      $0.amounts.text > ($0.amounts.prose < page[0].amounts.prose ? Self.leastText : 0)
    }
    guard let choice else { return }
    roots = [choice.title, choice.root].compactMap { $0.map { page[$0].node } }
    for node in choice.outline.removedNodes { isOmitted[Int(node)] = true }
  }

  /// The elements that a selector has chosen, as `::markdown` writes them. Nil if there are none.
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
}
