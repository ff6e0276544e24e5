/// A flat list of a page's visible elements in document order, with text statistics for each. It is used to find the
/// main content: boilerplate elements are marked as removed, and the statistics are updated to exclude them.
/// Boilerplate is whatever surrounds the content, such as navigation and ads. A block is a block-level element, such as
/// `p` or `div`, and a control is a button or a label.
struct PageOutline {
  /// The statistics of an element and its descendants, excluding removed ones. Text is measured in bytes, excluding
  /// whitespace.
  struct ContentStatistics {
    var text = 0
    var linkText = 0
    /// The amount of text that is in buttons and labels but not in links.
    var controlText = 0
    /// The amount of prose. A block's text outside links counts as prose if it has at least `minProse` bytes (a
    /// sentence or two). All text in a code block counts too.
    var prose = 0
    var links = 0
    /// The number of blocks that mix links with text, where the text is too long to be just one-byte separators such as
    /// `|` between the links. Such a block is a sentence or a function signature rather than a menu.
    var sentencesWithLinks = 0
    /// The number of code blocks and formulas.
    var codeBlocks = 0
    var tables = 0
    var headings = 0
    /// The number of `h1` elements.
    var h1Count = 0
    var buttons = 0
    /// The number of images outside links and controls.
    var pictures = 0

    /// The amount of text outside links.
    var nonLinkText: Int { text - linkText }
    var isMostlyControls: Bool { 2 * controlText > text }
    var isMostlyLinksOrControls: Bool { 2 * (linkText + controlText) > text }

    /// Returns whether the element contains a code block, a formula or the only `h1` in `total`. Boilerplate heuristics
    /// use this check to avoid removing such an element.
    ///
    /// - Parameter total: the statistics of the enclosing content, including this element.
    func isProtected(in total: Self) -> Bool { codeBlocks > 0 || h1Count > 0 && total.h1Count == 1 }

    fileprivate static func += (sum: inout Self, part: Self) {
      sum.text += part.text
      sum.linkText += part.linkText
      sum.prose += part.prose
      sum.links += part.links
      sum.codeBlocks += part.codeBlocks
      sum.tables += part.tables
      sum.headings += part.headings
      sum.h1Count += part.h1Count
      sum.sentencesWithLinks += part.sentencesWithLinks
      sum.buttons += part.buttons
      sum.pictures += part.pictures
      sum.controlText += part.controlText
    }
  }

  struct Element {
    let node: Node
    let tag: Tag
    let role: ElementRole
    /// The parent's index. The document is its own parent.
    let parent: Int
    /// The index of the nearest block-level ancestor, or the element's own index if it is a block.
    var block = 0
    /// The index after the element's last descendant.
    var end = 0
    /// The amount of text in the text nodes that are direct children of the element.
    var ownText = 0
    var isInLink = false
    /// Whether the element is a button or a label.
    var isControl = false
    var isDataTable = false
    /// Whether the element is or contains a field for free text, such as a message, an email address or a password. A
    /// form with such a field, like a comment or login form, is boilerplate. A form without one may be content, like a
    /// product form that shows a price.
    var hasTextField = false
    var isRemoved = false
    /// The statistics as of the last call to `measure`.
    var stats = ContentStatistics()
    /// The amount of text outside links, excluding the text of nested blocks.
    fileprivate(set) var inlineText = 0
    /// The number of links, excluding those in nested blocks.
    fileprivate var inlineLinks = 0
  }

  /// The minimum amount of text outside links, in bytes, for a block to count as prose.
  static let minProse = 80

  let document: HTMLDocument
  private var elements: [Element] = []

  init(_ document: HTMLDocument) {
    self.document = document
    var current = 0
    document.walk(0) { node, visit in
      guard visit == .start else {
        elements[current].end = elements.count
        let hasTextField = elements[current].hasTextField
        current = elements[current].parent
        if hasTextField { elements[current].hasTextField = true }
        return false
      }
      let role = ElementRole(of: node, in: document)
      if role == .text { elements[current].ownText += document.data(of: node).visibleCount }
      guard role != .text, role != .hidden else { return false }
      var element = Element(node: node, tag: Tag(document.name(of: node)), role: role, parent: current)
      element.isInLink =
        node != 0 && elements[current].isInLink || role == .link && document.attribute(.href, of: node) != nil
      element.isControl = element.tag == .button || document.name(of: node) == .label
      element.isDataTable = role == .table && TablePurpose(of: node, in: document) == .data
      element.hasTextField = element.tag == .textarea || element.tag == .input && Self.isTextField(node, in: document)
      element.block = role.isBlock ? elements.count : elements[current].block
      current = elements.count
      elements.append(element)
      return true
    }
    measure(0)
  }

  subscript(index: Int) -> Element { elements[index] }

  /// The nodes of the elements that are marked as removed. Removing an element does not mark its descendants.
  var removedNodes: [Node] { elements.filter(\.isRemoved).map(\.node) }

  func children(of index: Int) -> [Int] {
    var children: [Int] = []
    search(in: index) {
      children.append($0)
      return false
    }
    return children
  }

  /// Visits the descendants of `root` in document order, skipping removed elements and their subtrees.
  ///
  /// - Parameter visit: receives an element's index and returns whether to descend into that element.
  @inline(__always)
  func search(in root: Int, _ visit: (Int) -> Bool) {
    var index = root + 1
    while index < elements[root].end {
      index = !elements[index].isRemoved && visit(index) ? index + 1 : elements[index].end
    }
  }

  /// Marks the elements at `indexes` as removed and recomputes the statistics.
  ///
  /// - Parameter root: a common ancestor of the elements. Only the statistics of `root` and its descendants are
  ///   updated.
  mutating func remove(_ indexes: [Int], from root: Int) {
    for index in indexes { elements[index].isRemoved = true }
    if !indexes.isEmpty { measure(root) }
  }

  /// Replaces an earlier removal with a new one. Undoes the removal of the elements in `restored` that are inside
  /// `root`, marks the elements at `indexes` as removed, and recomputes the statistics of `root` and its descendants.
  mutating func remove(_ indexes: [Int], insteadOf restored: [Int], from root: Int) {
    let restored = restored.filter((root..<elements[root].end).contains)
    guard indexes != restored else { return }
    for index in restored { elements[index].isRemoved = false }
    for index in indexes { elements[index].isRemoved = true }
    measure(root)
  }

  private static func isTextField(_ input: Node, in document: HTMLDocument) -> Bool {
    guard let type = document.attribute(Tag.type.name, of: input) else { return true }
    return type.equals("text") || type.equals("email") || type.equals("password") || type.equals("search")
  }

  /// Recomputes the statistics of `root` and its descendants, from the leaves up.
  private mutating func measure(_ root: Int) {
    let range = root..<elements[root].end
    for index in range {
      let text = elements[index].ownText
      let isInLink = elements[index].isInLink
      elements[index].stats = ContentStatistics(text: text, linkText: isInLink ? text : 0)
      elements[index].inlineText = isInLink ? 0 : text
      elements[index].inlineLinks = 0
    }
    for index in range.reversed() where !elements[index].isRemoved {
      elements[index].addOwnCounts()
      guard index != root, case let parent = elements[index].parent else { break }
      elements[parent].stats += elements[index].stats
      guard !elements[index].role.isBlock else { continue }
      elements[parent].inlineText += elements[index].inlineText
      elements[parent].inlineLinks += elements[index].inlineLinks
    }
  }
}

extension PageOutline.Element {
  fileprivate mutating func addOwnCounts() {
    if role == .image, !isInLink { stats.pictures += 1 }
    if isControl {
      stats.controlText = stats.nonLinkText
      stats.pictures = 0
    }
    if tag == .button { stats.buttons += 1 }
    guard stats.text > 0 else { return }
    if role.isBlock, inlineText >= PageOutline.minProse { stats.prose += inlineText }
    if role.isBlock, inlineLinks > 0, inlineText > inlineLinks + 1 { stats.sentencesWithLinks += 1 }
    if role == .math { stats.codeBlocks += 1 }
    if role == .link, isInLink {
      stats.links += 1
      inlineLinks += 1
    }
    if role == .heading { stats.headings += 1 }
    if tag == .h1 { stats.h1Count += 1 }
    if isDataTable { stats.tables += 1 }
    // Everything in a code block counts as prose. Links in code point to definitions, so counting them would make the
    // block look like navigation.
    if role == .preformatted {
      stats = PageOutline.ContentStatistics(text: stats.text, prose: stats.text, codeBlocks: 1)
    }
  }
}

extension ArraySlice<UInt8> {
  /// The number of bytes, excluding ASCII whitespace, control bytes below 0x20, and no-break spaces.
  ///
  /// The no-break space is 0xC2 0xA0 in UTF-8, and those two bytes are skipped even where they are part of another
  /// character. Such a character is undercounted, but at least one of its bytes still counts.
  fileprivate var visibleCount: Int {
    withUnsafeBufferPointer { $0.reduce(0) { $0 &+ ($1 > 0x20 && $1 != 0xC2 && $1 != 0xA0 ? 1 : 0) } }
  }
}
