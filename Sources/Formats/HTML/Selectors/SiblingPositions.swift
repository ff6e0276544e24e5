/// A cache of each element's position among its siblings, for matching CSS pseudo-classes such as `:nth-child()`. With
/// it, a parent's children are counted only once.
struct SiblingPositions {
  /// One table of positions for each of the four `:nth-*` pseudo-classes, indexed by node ID. An entry is 0 until the
  /// element has been counted. Each table is allocated on first use.
  private var tables: [[Int32]] = [[], [], [], []]

  /// Returns the element's 1-based position among its siblings.
  ///
  /// - Parameters:
  ///   - position: specifies whether to count from the end, and whether to count only elements of the same type.
  ///   - work: the remaining work budget, from which the cost of counting is subtracted.
  mutating func index(
    of element: HTMLDocument.Node, _ position: SelectorProgram.Position, in document: HTMLDocument, work: inout Int
  ) -> Int {
    let table = (position.isFromEnd ? 1 : 0) + (position.isOfType ? 2 : 0)
    if tables[table].isEmpty {
      work -= document.nodeCount
      tables[table] = Array(repeating: 0, count: document.nodeCount)
    }
    if tables[table][Int(element)] == 0, let parent = document.parent(of: element) {
      var count: Int32 = 0
      var countsByType: [NameID: Int32] = [:]
      var next = position.isFromEnd ? document.lastChild(of: parent) : document.firstChild(of: parent)
      while let node = next {
        work -= 1
        next = position.isFromEnd ? document.previousSibling(of: node) : document.nextSibling(of: node)
        guard document.kind(of: node) == .element else { continue }
        count = 1 + (position.isOfType ? countsByType[document.name(of: node)] ?? 0 : count)
        if position.isOfType { countsByType[document.name(of: node)] = count }
        tables[table][Int(node)] = count
      }
    }
    return Int(tables[table][Int(element)])
  }
}
