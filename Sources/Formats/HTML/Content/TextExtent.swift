/// Where the text of a page's content begins and ends, as indexes of its outline.
struct TextExtent {
  /// A shorter block is more often a label than a statement.
  private static let leastLine = 20

  /// From the first to the last block of prose.
  private var prose: Range<Int>?
  /// Also includes shorter blocks, tables, and the headings after the first of them.
  private var lines: Range<Int>?
  /// Includes any text. It counts only on a page without lines, such as a table of contents.
  private var words: Range<Int>?

  init(of root: Int, in outline: PageOutline) {
    outline.search(in: root) { index in
      let element = outline[index]
      if element.ownText > 0 { Self.extend(&words, to: index..<index + 1) }
      guard element.role.isBlock, element.amounts.text > 0 else { return element.amounts.text > 0 }
      let isProse = element.role == .preformatted || element.inlineText >= PageOutline.leastProse
      let isLine = element.role == .heading ? lines != nil : element.isDataTable || element.inlineText >= Self.leastLine
      if isProse { Self.extend(&prose, to: index..<element.end) }
      if isProse || isLine { Self.extend(&lines, to: index..<element.end) }
      return true
    }
  }

  /// - Parameter isLong: whether only prose counts. A closing line does not make the comments before it content.
  func surrounds(_ index: Int, isLong: Bool) -> Bool {
    ((isLong ? prose : nil) ?? lines ?? words)?.contains(index) ?? true
  }

  private static func extend(_ range: inout Range<Int>?, to block: Range<Int>) {
    range = (range ?? block).lowerBound..<max((range ?? block).upperBound, block.upperBound)
  }
}
