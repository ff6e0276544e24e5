/// The main content of a page, without navigation and other boilerplate. It selects the part of a fetched page that is
/// converted to Markdown.
///
/// Both initializers first rearrange a copy of the tree: `StreamedSegments` moves content that React streamed late to
/// its placeholder, and `TabNames` moves the name of each tab into its panel.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from that budget.
package struct MainContent {
  /// The amount of text, in bytes, that a doubtful result of extraction must exceed to be accepted. A result is
  /// doubtful if it has no heading and leaves out some of the page's prose (text in blocks of at least a sentence or
  /// two).
  private static let minText = 100

  private let document: HTMLDocument
  /// The nodes whose subtrees are the content. Node 0 is the whole document.
  private var roots: [Node] = [0]
  /// Whether each node is omitted from the output, indexed by node ID. Nil if a selector chose the content.
  private var omitted: [Bool]?

  /// Extracts the main content with heuristics. If they leave too little text, only the ARIA landmarks (such as `main`
  /// and `nav`) decide what is content. If that also leaves too little, the whole page is used. Returns nil if the
  /// `work` budget does not cover the extraction.
  package init?(of source: HTMLDocument, work: inout Int) {
    Self.charge(for: source, work: &work)
    guard work >= 0 else { return nil }
    document = TabNames.moved(in: StreamedSegments.inserted(into: source, work: &work), below: [0], work: &work)
    // The outline lists the visible elements with statistics of their text. `page[0]` is the whole page.
    let page = PageOutline(document)
    let declared = ContentExtractor(landmarksOf: page)
    var heuristic = declared
    heuristic.applyHeuristics()
    let choice = [heuristic, declared].first { choice in
      let mayHaveMissed = choice.stats.headings == 0 && choice.stats.prose < page[0].stats.prose
      return choice.stats.text > (mayHaveMissed ? Self.minText : 0)
    }
    var omitted = [Bool](repeating: false, count: document.nodeCount)
    for node in choice?.outline.removedNodes ?? [] { omitted[Int(node)] = true }
    self.omitted = omitted
    if let choice { roots = [choice.title, choice.root].compactMap { $0.map { page[$0].node } } }
  }

  /// Uses the elements that a selector matched as the content, without removing boilerplate from them. Returns nil if
  /// there are no such elements, or if the `work` budget does not cover the extraction.
  package init?(_ items: PageItems, work: inout Int) {
    guard !items.elements.isEmpty else { return nil }
    Self.charge(for: items.document, work: &work)
    guard work >= 0 else { return nil }
    let completed = StreamedSegments.inserted(into: items.document, work: &work)
    roots = PageItems(items.elements, in: completed).outermost
    document = TabNames.moved(in: completed, below: roots, work: &work)
  }

  /// Converts the content to Markdown. Returns nil if the `work` budget is exhausted.
  package func markdown(work: inout Int, resolve: URLResolver) -> String? {
    let text = MarkdownWriter.markdown(of: roots, in: document, work: &work, resolve: resolve, omitting: omitted)
    return work >= 0 ? text : nil
  }

  /// Charges the cost of extraction to `work`.
  ///
  /// Extraction reads each node and attribute a few times, which is linear in the page size with one exception. The
  /// parser clones an unclosed formatting element, such as `b`, into each later block, and every clone has all of its
  /// attributes. So the attributes of formatting elements are charged separately.
  private static func charge(for document: HTMLDocument, work: inout Int) {
    work -= document.nodeCount
    for node in 0..<Node(document.nodeCount) where work >= 0 && Tag(document.name(of: node)).isFormatting {
      for (_, value) in document.attributes(of: node) { work -= 1 + value.count }
    }
  }
}
