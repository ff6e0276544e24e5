/// A list of CSS selectors, each of which may end in a pseudo-element such as `::text` or `::attr(name)`.
package struct Selector: Sendable {
  /// The selectors of the list that have the same output. An element that several of them match counts once.
  struct Group: Sendable {
    let output: SelectorOutput
    var subjects: [SelectorProgram.Compound]
  }

  let program: SelectorProgram
  let groups: [Group]
  /// In Scrapy, `a ::attr(href)` includes the `a` itself. Here it does if no descendant has a value, so that
  /// `div ::attr(id)` still means what it does in CSS.
  let fallback: [Group]

  package init(_ text: String) throws(SelectorError) {
    var parser = SelectorParser(text)
    (groups, fallback) = try parser.groups()
    program = parser.program
  }

  /// If false, the values in the tree of a page's start are also the first ones of the whole page. A late `<base>`
  /// changes the URLs before it.
  package var looksAhead: Bool { program.looksAhead || hasURLs }

  package var hasURLs: Bool { groups.contains(where: \.output.hasURLs) }

  /// Whether it has no pseudo-element but `::text`, which is the default.
  package var selectsElements: Bool { groups.allSatisfy { $0.output == .text } }

  /// Whether it has `::json()`. Then each of its values is JSON text, also those of other pseudo-elements.
  package var yieldsJSON: Bool { groups.contains(where: \.output.isJSON) }

  /// Whether each selector of the list has `::json()`.
  package var selectsJSON: Bool { groups.allSatisfy(\.output.isJSON) }

  /// In document order, at most `limit`. Subtracts its steps from `work`, and returns nil when that is used up, or at
  /// the content of an element that is still open.
  package func values(
    in document: HTMLDocument, limit: Int, work: inout Int, resolve: URLResolver = { reference, _ in reference }
  ) -> [String]? {
    let values = values(of: groups, in: document, limit: limit, work: &work, resolve)
    // After the start of a page, a descendant may still follow.
    guard values?.isEmpty == true, !fallback.isEmpty, document.openElement == nil else { return values }
    return self.values(of: fallback, in: document, limit: limit, work: &work, resolve)
  }

  private func values(
    of groups: [Group], in document: HTMLDocument, limit: Int, work: inout Int, _ resolve: URLResolver
  ) -> [String]? {
    var matcher = SelectorMatcher(program, in: document, work: work)
    var values: [String] = []
    var next = document.firstChild(of: 0)
    while let node = next, values.count < limit, matcher.work >= 0 {
      next = matcher.firstChild(of: node) ?? document.node(after: node)
      matcher.work -= 1
      guard document.kind(of: node) == .element else { continue }
      for group in groups where values.count < limit && matcher.matches(anyOf: group.subjects, node) {
        if group.output.attribute == nil, document.isOpen(node, work: &matcher.work) {
          work = max(0, matcher.work)
          return nil
        }
        if let value = group.output.value(of: node, asJSON: yieldsJSON, &matcher, resolve) { values.append(value) }
      }
    }
    work = max(0, matcher.work)
    return matcher.work >= 0 ? values : nil
  }

  /// The matching elements in document order; nil when `work` is used up.
  package func items(in document: HTMLDocument, work: inout Int) -> PageItems? {
    var matcher = SelectorMatcher(program, in: document, work: work)
    let subjects = groups.flatMap(\.subjects)
    var elements: [HTMLDocument.Node] = []
    document.walk(0) { node, visit in
      guard visit == .start, matcher.work >= 0 else { return false }
      if matcher.matches(anyOf: subjects, node) { elements.append(node) }
      return matcher.firstChild(of: node) != nil
    }
    work = max(0, matcher.work)
    return matcher.work >= 0 ? PageItems(elements, in: document) : nil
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
