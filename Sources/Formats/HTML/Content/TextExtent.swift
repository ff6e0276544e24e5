/// The part of a page from the start to the end of its main text, as a range of element indexes in a `PageOutline` (a
/// list of the page's visible elements in document order).
///
/// `BoilerplateCandidates` uses it to check whether an element that looks like boilerplate, such as a comment section,
/// is in the middle of the main text or outside it. A block is a block-level element, such as `p`.
struct TextExtent {
  /// The minimum size of a block's text for the block to count toward `lines`. A shorter block is usually just a label.
  private static let minLineBytes = 20

  /// The range from the first to the last block of prose. A block counts as prose if it is preformatted (a code block)
  /// or has at least `PageOutline.minProse` bytes of text outside links and nested blocks.
  private var prose: Range<Int>?
  /// Like `prose`, but data tables and shorter blocks of at least `minLineBytes` also count. A short heading can extend
  /// this range but cannot start it.
  private var lines: Range<Int>?
  /// The range of all text. It is used only if `lines` is nil, such as on a page that is just a table of contents.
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

  /// Returns whether the element at `index` is within the main text. Always returns true if there is no text.
  ///
  /// - Parameter proseOnly: whether to use `prose` instead of `lines`, provided that the page has prose. With `lines`,
  ///   one short line at the bottom of the page makes the reader comments above it part of the main text.
  func surrounds(_ index: Int, proseOnly: Bool) -> Bool {
    ((proseOnly ? prose : nil) ?? lines ?? allText)?.contains(index) ?? true
  }

  private static func extend(_ range: inout Range<Int>?, to block: Range<Int>) {
    range = (range ?? block).lowerBound..<max((range ?? block).upperBound, block.upperBound)
  }
}
