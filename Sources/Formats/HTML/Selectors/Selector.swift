/// A list of CSS selectors, each of which may end in `::text` or `::attr(name)`.
package struct Selector: Sendable {
  /// What a matching element contributes.
  enum Output: Equatable, Sendable {
    case text
    case attribute(name: Int)
  }

  /// The selectors of the list that have the same output. An element that several of them match counts once.
  struct Group: Sendable {
    let output: Output
    var subjects: [SelectorProgram.Compound]
  }

  private let program: SelectorProgram
  private let groups: [Group]

  package init(_ text: String) throws(SelectorError) {
    var parser = SelectorParser(text)
    groups = try parser.groups()
    program = parser.program
  }

  /// If false, the values in the tree of a page's start are also the first ones of the whole page.
  package var looksAhead: Bool { program.looksAhead }

  /// In document order, at most `limit`. Subtracts its steps from `work`, and returns nil when that is used up, or at
  /// the text of an element that is still open.
  package func values(in document: HTMLDocument, limit: Int, work: inout Int) -> [String]? {
    var matcher = SelectorMatcher(program, in: document, work: work)
    var values: [String] = []
    var next = document.firstChild(of: 0)
    while let node = next, values.count < limit, matcher.work >= 0 {
      next = matcher.firstChild(of: node) ?? document.node(after: node)
      matcher.work -= 1
      guard document.kind(of: node) == .element else { continue }
      for group in groups where values.count < limit && matcher.matches(anyOf: group.subjects, node) {
        switch group.output {
        case .text:
          guard !document.isOpen(node, work: &matcher.work) else {
            work = max(0, matcher.work)
            return nil
          }
          values.append(ElementText(document).text(of: node, work: &matcher.work))
        case .attribute(let name):
          guard let value = matcher.attribute(name, of: node) else { continue }
          matcher.work -= value.count
          values.append(String(decoding: value, as: UTF8.self))
        }
      }
    }
    work = max(0, matcher.work)
    return matcher.work >= 0 ? values : nil
  }
}

package struct SelectorError: Error, Equatable, Sendable {
  /// The position, the problem and the fix.
  package let message: String
}

extension HTMLDocument {
  fileprivate func isOpen(_ element: Node, work: inout Int) -> Bool {
    var next = openElement
    while let node = next, node != element { (next, work) = (parent(of: node), work - 1) }
    return next != nil
  }

  /// The first node after the subtree of `node` in document order.
  fileprivate func node(after node: Node) -> Node? {
    var node = node
    while node != 0 {
      if let sibling = nextSibling(of: node) { return sibling }
      node = parent(of: node) ?? 0
    }
    return nil
  }
}
