/// Narrows a page to its main content, for conversion to Markdown: first by its ARIA landmarks (such as `main` and
/// `nav`) and other semantic markup, then by heuristics.
///
/// Losing content is worse than keeping boilerplate. So a heuristic never removes code or the title, and a heuristic is
/// disabled for a page if it would remove much of that page. "Prose" is text in blocks of at least a sentence or two.
///
/// The extractor works on `outline`, a list of the page's visible elements in document order with statistics of their
/// text. An "outline index" is an index into it. `outline.search` visits an element's descendants, and its closure
/// returns whether to descend further.
struct ContentExtractor {
  /// The thresholds of the rules. Unless stated otherwise, each is a fraction of the text that is still considered
  /// content when its rule runs. `main`, `article` and `siblings` count only the text outside links.
  private enum Threshold {
    /// The fraction that a `main` element without an `h1` must exceed to become the content's root. One with less text
    /// is either filled by scripts or was closed too early.
    static let main = 0.1
    /// The minimum fraction that an article must hold to become the content's root.
    static let article = 0.5
    /// The maximum fraction that the paragraphs and articles among an article's siblings may hold together. If they
    /// hold more, they count as content too, so the article does not become the root.
    static let siblings = 0.25
    /// The maximum fraction that all link blocks (see `linkDensity`) may hold together. If they hold more, the links
    /// are the content and no link block is removed.
    static let linkBlocks = 0.2
    /// The fraction of a block's text that must be in links for it to count as a link block.
    static let linkDensity = 0.6
    /// The fraction of the prose that one layout column must hold to count as the content column.
    static let column = 0.9
  }

  /// A key for grouping siblings. Siblings with the same tag and classes are assumed to be sections of one text.
  private struct SiblingKey: Hashable {
    let parent: Int
    let tag: Tag
    let classes: ArraySlice<UInt8>?
  }

  /// The amount of prose, in bytes, that is needed to identify the content column.
  private static let minColumnProse = 500

  private(set) var outline: PageOutline
  /// The outline index of the content's root element.
  private(set) var root = 0
  /// The outline index of the `h1` that is the content's title, if that `h1` precedes the root instead of being inside
  /// it.
  private(set) var title: Int?
  /// The boilerplate signal of each descendant of the main landmark, by outline index. A signal is evidence in the
  /// markup that an element is boilerplate, such as a `nav` tag or the class `sidebar`.
  private var signals: [BoilerplateSignal?] = []

  /// The statistics of the text that is still considered content.
  var stats: PageOutline.ContentStatistics { outline[root].stats }
  private var document: HTMLDocument { outline.document }

  /// Selects the main landmark and removes the elements whose tag or ARIA role declares them to be boilerplate.
  init(landmarksOf page: PageOutline) {
    outline = page
    root = largestMain() ?? 0
    signals = Array(repeating: nil, count: outline[root].end)
    var declared: [Int] = []
    let total = stats.nonLinkText
    outline.search(in: root) { index in
      let element = outline[index]
      guard element.role != .preformatted, element.role != .code else { return false }
      signals[index] = BoilerplateSignal(element, parent: outline[element.parent], in: document)
      // An element that holds all of the text outside links is kept. It is probably an unclosed `nav` that encloses the
      // rest of the page.
      guard signals[index] == .declared, element.stats.nonLinkText < total || total == 0 else { return true }
      declared.append(index)
      return false
    }
    outline.remove(declared, from: root)
    if root != 0, stats.h1Count == 0 { title = titleBeforeMain() }
  }

  mutating func applyHeuristics() {
    // Reader comments and sidebars contain prose too, and could be mistaken for the main text. So all candidates for
    // boilerplate are removed while the main text is located, and the unconfirmed ones are restored afterward.
    let candidates = BoilerplateCandidates(signals, in: outline, root: root)
    let removed = candidates.all(in: outline, root: root)
    let complete = outline
    outline.remove(removed, from: root)
    narrowToArticle()
    removeOtherColumns()
    let confirmed = candidates.confirmed(in: complete, root: root, text: TextExtent(of: root, in: outline))
    outline.remove(confirmed, insteadOf: removed, from: root)
    removeLinkBlocks()
  }

  private func largestMain() -> Int? {
    var largest: Int?
    outline.search(in: 0) { index in
      let element = outline[index]
      let elementStats = outline[index].stats
      guard Double(elementStats.nonLinkText) > Threshold.main * Double(stats.nonLinkText) || elementStats.h1Count > 0
      else { return false }
      guard element.tag == .main || document.attribute(.role, of: element.node)?.equals("main") == true else {
        return true
      }
      guard document.attribute(.hidden, of: element.node) == nil else { return false }
      if elementStats.text > largest.map({ outline[$0].stats.text }) ?? 0 { largest = index }
      return true
    }
    return largest
  }

  /// Returns the outline index of the last `h1` before the main landmark, but only if the page's `title` begins with
  /// the text of that `h1`. An `h1` that fails this test is often the site's name.
  private func titleBeforeMain() -> Int? {
    guard let heading = (0..<root).last(where: { outline[$0].tag == .h1 && outline[$0].end <= root }),
      let title = (0..<Node(document.nodeCount)).first(where: { document.name(of: $0) == Tag.title.name })
    else { return nil }
    var work = Int.max
    let texts = [title, outline[heading].node].map { ElementText(document).text(of: $0, work: &work) }
    return texts[0].utf8.starts(with: texts[1].utf8) ? heading : nil
  }

  // MARK: Heuristics

  private mutating func narrowToArticle() {
    var article = Int?.none
    var firstTitle = Int?.none
    outline.search(in: root) { index in
      let element = outline[index]
      if element.tag == .h1, element.stats.h1Count > 0, article == nil { firstTitle = index }
      guard Double(element.stats.nonLinkText) > Threshold.article * Double(stats.nonLinkText) else {
        return element.stats.h1Count > 0
      }
      let isBody = document.attribute(.itemProperty, of: element.node)?.equals("articlebody") == true
      if isBody || element.tag == .article && article == nil { article = index }
      return true
    }
    guard let article, !hasContent(outside: article) else { return }
    root = article
    if stats.h1Count == 0, let firstTitle, outline[firstTitle].end <= article { title = firstTitle }
  }

  /// Returns whether narrowing to `article` would lose a code block, or too much text in its sibling paragraphs and
  /// articles.
  private func hasContent(outside article: Int) -> Bool {
    let siblings = outline.children(of: outline[article].parent).filter {
      $0 != article && (outline[$0].tag == .article || outline[$0].role == .paragraph)
    }
    return outline[article].stats.codeBlocks < stats.codeBlocks
      || Double(siblings.reduce(0) { $0 + outline[$1].stats.nonLinkText }) > Threshold.siblings
        * Double(stats.nonLinkText)
  }

  /// Removes the layout columns next to the content, such as sidebars. Starting at the root, it descends into the child
  /// that has nearly all the prose, and removes that child's siblings. It stops where the siblings look like sections
  /// of the text rather than columns.
  private mutating func removeOtherColumns() {
    guard stats.prose > Self.minColumnProse else { return }
    var parent = root
    var others = [Int]()
    // If the content has no `h1`, its title may be in a sibling before the content column, so those siblings are kept.
    let hasTitle = title != nil || stats.h1Count > 0
    while outline[parent].ownText == 0, case let children = outline.children(of: parent),
      let column = children.first(where: { Double(outline[$0].stats.prose) >= Threshold.column * Double(stats.prose) }),
      outline[column].isLayout
    {
      let siblings = children.filter { $0 != column && outline[$0].stats.text > 0 }
      guard siblings.allSatisfy({ isColumn(outline[$0], nextTo: outline[column]) }) else { break }
      others += siblings.filter { outline[$0].stats.h1Count == 0 && (hasTitle || $0 > column) }
      parent = column
    }
    outline.remove(others, from: root)
  }

  private func isColumn(_ element: PageOutline.Element, nextTo column: PageOutline.Element) -> Bool {
    guard element.stats.codeBlocks + element.stats.tables == 0, element.tag != .section, element.tag != .table
    else { return false }
    return element.tag == .h1 || element.isLayout && siblingKey(of: element) != siblingKey(of: column)
  }

  /// Removes the blocks that consist mostly of links, such as unmarked navigation menus.
  private mutating func removeLinkBlocks() {
    var found: [Int] = []
    // A block of links is kept if one of its siblings is a paragraph. It is also kept if it is a section like "See
    // also": it has a heading, and the same `SiblingKey` as a section with prose.
    var hasParagraph = [Bool](repeating: false, count: outline[root].end)
    var sections = Set<SiblingKey>()
    outline.search(in: root) { index in
      let element = outline[index]
      let elementStats = outline[index].stats
      if element.role == .paragraph, elementStats.nonLinkText > 0 { hasParagraph[element.parent] = true }
      if elementStats.headings > 0, elementStats.prose > 0 { sections.insert(siblingKey(of: element)) }
      return elementStats.nonLinkText > 0
    }
    outline.search(in: root) { index in
      let element = outline[index]
      let elementStats = outline[index].stats
      guard elementStats.links > 1, !element.isDataTable, !hasParagraph[element.parent] else { return false }
      if elementStats.headings > 0, elementStats.prose == 0, sections.contains(siblingKey(of: element)) { return false }
      guard element.role == .list || element.role.isBlock && element.isLayout,
        elementStats.prose + elementStats.tables + elementStats.sentencesWithLinks == 0,
        !elementStats.isProtected(in: stats),
        Double(elementStats.linkText) > Threshold.linkDensity * Double(elementStats.text)
      else { return true }
      found.append(index)
      return false
    }
    let text = found.reduce(0) { $0 + outline[$1].stats.text }
    if Double(text) <= Threshold.linkBlocks * Double(stats.text) { outline.remove(found, from: root) }
  }

  private func siblingKey(of element: PageOutline.Element) -> SiblingKey {
    SiblingKey(parent: element.parent, tag: element.tag, classes: document.attribute(.class, of: element.node))
  }
}

extension PageOutline.Element {
  /// Whether the element only groups or positions its content.
  fileprivate var isLayout: Bool {
    switch role {
    case .division, .inline, .tableSection, .row, .cell: true
    case .table: !isDataTable
    default: false
    }
  }
}
