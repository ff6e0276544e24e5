/// A flat list of a page's visible elements in document order, with text statistics that are updated as elements are
/// removed.
struct PageOutline {
  /// The statistics of an element and its remaining descendants. Text is measured in bytes, excluding whitespace.
  struct ContentStatistics {
    var text = 0
    var linkText = 0
    /// The text of buttons and labels, outside links.
    var controlText = 0
    /// The text outside links, in blocks that have at least `minProse` bytes of it (a sentence or two).
    var prose = 0
    var links = 0
    /// The number of blocks that have links and more other text than separators would account for. Such a block is a
    /// sentence or a function signature rather than a menu.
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

    /// Returns whether the element contains code or the only `h1`, which no heuristic may remove.
    ///
    /// - Parameter total: the statistics of all the content, which includes this element.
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
    /// The index after its last descendant.
    var end = 0
    /// The amount of text in the element's own text nodes.
    var ownText = 0
    var isInLink = false
    /// Whether the element is a button or a label.
    var isControl = false
    var isDataTable = false
    /// Whether the element is or contains a field for free text, such as a message, an email address or a password.
    /// This distinguishes a comment or login form, which is boilerplate, from a form that shows a price.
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

  /// The nodes of the elements that were removed, without their descendants.
  var removedNodes: [Node] { elements.filter(\.isRemoved).map(\.node) }

  func children(of index: Int) -> [Int] {
    var children: [Int] = []
    search(in: index) {
      children.append($0)
      return false
    }
    return children
  }

  /// Visits the remaining descendants of `root` in document order.
  ///
  /// - Parameter visit: returns whether to descend into the element.
  @inline(__always)
  func search(in root: Int, _ visit: (Int) -> Bool) {
    var index = root + 1
    while index < elements[root].end {
      index = !elements[index].isRemoved && visit(index) ? index + 1 : elements[index].end
    }
  }

  /// Marks elements as removed and recomputes the statistics.
  ///
  /// - Parameter root: an ancestor of the elements. Statistics outside it are not updated.
  mutating func remove(_ indexes: [Int], from root: Int) {
    for index in indexes { elements[index].isRemoved = true }
    if !indexes.isEmpty { measure(root) }
  }

  /// Restores those elements of `restored` that are inside `root`, removes the elements of `indexes`, and recomputes
  /// the statistics.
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
    // Links in code point to definitions, so they do not count as navigation.
    if role == .preformatted {
      stats = PageOutline.ContentStatistics(text: stats.text, prose: stats.text, codeBlocks: 1)
    }
  }
}

extension ArraySlice<UInt8> {
  /// The number of bytes that are not whitespace. 0xC2 and 0xA0, the UTF-8 bytes of the no-break space, are skipped
  /// even as parts of other characters. Every other character still has at least one byte that is counted.
  fileprivate var visibleCount: Int {
    withUnsafeBufferPointer { $0.reduce(0) { $0 &+ ($1 > 0x20 && $1 != 0xC2 && $1 != 0xA0 ? 1 : 0) } }
  }
}
