/// A list of CSS selectors that extracts values from a parsed page. Each selector may end in a pseudo-element such as
/// `::text` or `::attr(name)`, called its output, which says what to extract. For example, `a::attr(href)` yields the
/// `href` of each link.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from the budget.
package struct Selector: Sendable {
  /// The selectors in the list that have the same output (pseudo-element). An element yields at most one value per
  /// group, even if several of the group's selectors match it.
  struct Group: Sendable {
    let output: SelectorOutput
    /// The subject of each selector: its rightmost compound selector, which the selected element must match.
    var subjects: [SelectorProgram.Compound]
  }

  /// The compiled selectors, which `SelectorMatcher` evaluates.
  let program: SelectorProgram
  let groups: [Group]
  /// The groups to try if `groups` yield no value.
  ///
  /// In CSS, the space in `a ::attr(href)` selects only the descendants of `a`. In the Scrapy framework, it selects the
  /// `a` too. To support both conventions, `groups` select the descendants, and `fallback` selects the `a` itself.
  let fallback: [Group]

  package init(_ text: String) throws(SelectorError) {
    var parser = SelectorParser(text)
    (groups, fallback) = try parser.groups()
    program = parser.program
  }

  /// Whether markup later in the page can change the values found before it. If not, the values found in a prefix of
  /// the page are also the first values of the whole page, so parsing can stop early. This property is always true if
  /// an output resolves URLs, because a `<base>` element also applies to the URLs before it.
  package var looksAhead: Bool { program.looksAhead || hasURLs }

  package var hasURLs: Bool { groups.contains(where: \.output.hasURLs) }

  /// Whether the list has no pseudo-element other than `::text`, which is the default.
  package var selectsElements: Bool { groups.allSatisfy { $0.output == .text } }

  /// Whether any selector has `::json()`. If so, every value is JSON text, including those of other pseudo-elements.
  package var yieldsJSON: Bool { groups.contains(where: \.output.isJSON) }

  /// Whether every selector in the list has `::json()`.
  package var selectsJSON: Bool { groups.allSatisfy(\.output.isJSON) }

  /// Returns at most `limit` values in document order, and subtracts the cost from `work`.
  ///
  /// - Returns: nil if the `work` budget is exhausted. Also nil if only a prefix of the page has been parsed and a
  ///   value needs the content of an element that is still open.
  package func values(
    in document: HTMLDocument, limit: Int, work: inout Int, resolve: URLResolver = { reference, _ in reference }
  ) -> [String]? {
    let values = values(of: groups, in: document, limit: limit, work: &work, resolve)
    // `fallback` is not used for a partially parsed page, because `groups` may still match in the rest of the page.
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

  /// Returns the matching elements in document order, or nil if the `work` budget is exhausted. The caller treats them
  /// as items: repeated elements, such as the products in a list, that it searches further.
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
  /// A description of the error for the user: where in the selector it is, what is wrong, and how to fix it.
  package let message: String
}

extension HTMLDocument {
  /// Returns whether the element's end has not been parsed yet. This can be true only for a partially parsed page.
  fileprivate func isOpen(_ element: Node, work: inout Int) -> Bool {
    var next = openElement
    while let node = next, node != element {
      next = parent(of: node)
      work -= 1
    }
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
