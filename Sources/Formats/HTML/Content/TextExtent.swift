/// The range of a page's main text, as `PageOutline` indexes.
struct TextExtent {
  /// The minimum size of a line of text, in bytes. A shorter block is more often a label than a statement.
  private static let minLineBytes = 20

  /// The range from the first to the last block of prose, which is a code block or a block with at least a sentence or
  /// two.
  private var prose: Range<Int>?
  /// Like `prose`, but also covering data tables and shorter blocks of at least `minLineBytes`. A heading is covered
  /// only if such a block precedes it.
  private var lines: Range<Int>?
  /// The range of all text. It is used only if `lines` is nil, as in a table of contents.
  private var allText: Range<Int>?

  init(of root: Int, in outline: PageOutline) {
    outline.search(in: root) { index in
      let element = outline[index]
      if element.ownText > 0 { Self.extend(&allText, to: index..<index + 1) }
      guard element.role.isBlock, element.stats.text > 0 else { return element.stats.text > 0 }
      let isProse = element.role == .preformatted || element.inlineText >= PageOutline.minProse
      let isLine =
        element.role == .heading ? lines != nil : element.isDataTable || element.inlineText >= Self.minLineBytes
      if isProse { Self.extend(&prose, to: index..<element.end) }
      if isProse || isLine { Self.extend(&lines, to: index..<element.end) }
      return true
    }
  }

  /// Returns whether the element at `index` is within the main text.
  ///
  /// - Parameter proseOnly: whether to use the range of the prose, if there is any. Otherwise a short line at the
  ///   bottom of the page would extend the main text over the reader comments above that line.
  func surrounds(_ index: Int, proseOnly: Bool) -> Bool {
    ((proseOnly ? prose : nil) ?? lines ?? allText)?.contains(index) ?? true
  }

  private static func extend(_ range: inout Range<Int>?, to block: Range<Int>) {
    range = (range ?? block).lowerBound..<max((range ?? block).upperBound, block.upperBound)
  }
}
