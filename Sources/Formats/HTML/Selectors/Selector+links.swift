extension Selector {
  private static let nofollow = AttributeTest(.word, Array("nofollow".utf8), ignoresCase: true)

  /// Returns the links that this CSS selector list selects, in document order. A crawl uses this to follow only some of
  /// a page's links, such as those in `.pagination`.
  ///
  /// A selector that ends in `::attr(name)` or `::url(name)` yields that attribute of each matching element. Any other
  /// selector yields the matching element's own `href` (`src` for a frame), and the links inside that element: the
  /// `href` of each `a` and `area`, and the `src` of each `frame` and `iframe`.
  ///
  /// If no link is found, the search is repeated with `fallback`, in which `a ::attr(href)` matches the `a` itself.
  ///
  /// - Parameter work: the remaining work budget, which bounds the CPU time per page. The cost of matching is
  ///   subtracted from it.
  /// - Returns: nil if the budget is exhausted.
  package func links(in document: HTMLDocument, work: inout Int) -> [PageLinks.Link]? {
    let links = links(of: groups, in: document, work: &work)
    return links?.isEmpty == true && !fallback.isEmpty ? self.links(of: fallback, in: document, work: &work) : links
  }

  /// Returns the links that `groups` select. A group holds the selectors with the same pseudo-element (its `output`),
  /// each represented by its rightmost compound selector (its subject).
  private func links(of groups: [Group], in document: HTMLDocument, work: inout Int) -> [PageLinks.Link]? {
    var matcher = SelectorMatcher(program, in: document, work: work)
    let href = document.nameID("href")
    let src = document.nameID("src")
    let rel = document.nameID("rel")
    var links: [PageLinks.Link] = []
    /// The outermost element that is or contains the current node, and was matched by a selector that names no
    /// attribute.
    var container: HTMLDocument.Node?

    func add(_ value: ArraySlice<UInt8>?, of element: HTMLDocument.Node) {
      guard var value = value?.drop(while: \.isSpace) else { return }
      matcher.work -= value.count + document.attributes(of: element).count
      while value.last?.isSpace == true { value.removeLast() }
      let relation = rel.flatMap { document.attribute($0, of: element) }
      let isNofollow = relation.map { Self.nofollow.matches($0, work: &matcher.work) } ?? false
      links.append(.init(href: String(decoding: value, as: UTF8.self), isNofollow: isNofollow))
    }

    document.walk(0) { node, visit in
      if visit == .end, node == container { container = nil }
      guard visit == .start, matcher.work >= 0, document.kind(of: node) == .element else { return node == 0 }
      var isContainerMatch = false
      for group in groups where matcher.matches(anyOf: group.subjects, node) {
        if let name = group.output.attribute {
          add(matcher.attribute(name, of: node), of: node)
        } else {
          isContainerMatch = true
        }
      }
      let tag = Tag(document.name(of: node))
      if isContainerMatch, tag != .template { container = container ?? node }
      let name = tag == .frame || tag == .iframe ? src : isContainerMatch || tag == .a || tag == .area ? href : nil
      if container != nil, let name {
        matcher.work -= document.attributes(of: node).count / 4
        add(document.attribute(name, of: node), of: node)
      }
      return tag != .template
    }
    work = max(0, matcher.work)
    return matcher.work >= 0 ? links : nil
  }
}
