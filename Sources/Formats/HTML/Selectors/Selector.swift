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

  /// In document order, at most `limit`. Subtracts its steps from `work`, and returns nil when that is used up.
  package func values(in document: HTMLDocument, limit: Int, work: inout Int) -> [String]? {
    var matcher = SelectorMatcher(program, in: document, work: work)
    var text: ElementText?
    var values: [String] = []
    var next = document.firstChild(of: 0)
    while let node = next, values.count < limit, matcher.work >= 0 {
      next = matcher.firstChild(of: node) ?? document.node(after: node)
      matcher.work -= 1
      guard document.kind(of: node) == .element else { continue }
      for group in groups where values.count < limit && matcher.matches(anyOf: group.subjects, node) {
        switch group.output {
        case .text:
          let reader = text ?? ElementText(document)
          text = reader
          values.append(reader.text(of: node, work: &matcher.work))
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
