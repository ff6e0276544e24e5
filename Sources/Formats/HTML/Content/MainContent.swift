/// The part of a page that a reader came for, without navigation and other boilerplate.
package struct MainContent {
  /// A choice with less text and no heading has missed, unless the page has no other prose.
  private static let leastText = 100

  private let document: HTMLDocument
  private var roots: [Node] = [0]
  /// By node.
  private var omitted: [Bool]?

  /// Falls back to the landmarks alone, and then to the whole page. Nil when `work` is used up.
  package init?(of source: HTMLDocument, work: inout Int) {
    Self.charge(for: source, work: &work)
    guard work >= 0 else { return nil }
    document = TabNames.moved(in: StreamedSegments.inserted(into: source, work: &work), below: [0], work: &work)
    let page = PageOutline(document)
    let declared = ContentChoice(landmarksOf: page)
    var guessed = declared
    guessed.applyGuesses()
    let choice = [guessed, declared].first { choice in
      let mayHaveMissed = choice.amounts.headings == 0 && choice.amounts.prose < page[0].amounts.prose
      return choice.amounts.text > (mayHaveMissed ? Self.leastText : 0)
    }
    var omitted = [Bool](repeating: false, count: document.nodeCount)
    for node in choice?.outline.removedNodes ?? [] { omitted[Int(node)] = true }
    self.omitted = omitted
    if let choice { roots = [choice.title, choice.root].compactMap { $0.map { page[$0].node } } }
  }

  /// The whole of the elements that a selector has chosen. Nil if there are none, or when `work` is used up.
  package init?(_ items: PageItems, work: inout Int) {
    guard !items.elements.isEmpty else { return nil }
    Self.charge(for: items.document, work: &work)
    guard work >= 0 else { return nil }
    let completed = StreamedSegments.inserted(into: items.document, work: &work)
    roots = PageItems(items.elements, in: completed).outermost
    document = TabNames.moved(in: completed, below: roots, work: &work)
  }

  /// Subtracts its steps from `work`, and returns nil when that is used up.
  package func markdown(work: inout Int, resolve: URLResolver) -> String? {
    let text = MarkdownWriter.markdown(of: roots, in: document, work: &work, resolve: resolve, omitting: omitted)
    return work >= 0 ? text : nil
  }

  /// The choice reads each node and attribute a few times. That is linear in the page, except for the parser's copies
  /// of an unclosed formatting element, which all have its attributes.
  private static func charge(for document: HTMLDocument, work: inout Int) {
    work -= document.nodeCount
    for node in 0..<Node(document.nodeCount) where work >= 0 && Tag(document.name(of: node)).isFormatting {
      for (_, value) in document.attributes(of: node) { work -= 1 + value.count }
    }
  }
}
