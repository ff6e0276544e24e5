/// The trees of a response in which selectors look.
///
/// XML has two. A selector that matches nothing in its own tree is tried in the one that the HTML parser builds, which
/// has a `body`, and the elements inside CDATA.
package struct PageTrees {
  package let primary: HTMLDocument
  /// Nil unless `primary` is the tree of this XML.
  private let source: [UInt8]?
  /// Built on first use.
  private var html: HTMLDocument?
  /// Whether a field of the items matches only in the HTML parser's tree, but that has other items.
  package private(set) var hasLostField = false

  package init(html: HTMLDocument) { (primary, source) = (html, nil) }

  package init(xml: HTMLDocument, source: [UInt8]) { (primary, self.source) = (xml, source) }

  /// - Parameter mediaType: in lower case, without parameters.
  package static func isXML(mediaType: String) -> Bool {
    (mediaType.hasSuffix("/xml") || mediaType.hasSuffix("+xml")) && mediaType != "application/xhtml+xml"
  }

  /// Whether XML has text that the HTML parser would lose. It reads most other XML as it is meant.
  package static func needsXMLParser(_ source: [UInt8]) -> Bool {
    source.withUnsafeBufferPointer { $0.contains(word: "</link>") || $0.contains(word: "<![cdata[") }
  }

  /// As `Selector.values`.
  package mutating func values(of selector: Selector, limit: Int, work: inout Int, resolve: URLResolver) -> [String]? {
    let values = selector.values(in: primary, limit: limit, work: &work, resolve: resolve)
    guard source != nil, let values, !selector.groups.map(\.output).match(values), let html = fallback() else {
      return values
    }
    return selector.values(in: html, limit: limit, work: &work, resolve: resolve).map { $0.isEmpty ? values : $0 }
  }

  /// For each field, the items in which to search it. All have as many elements. Nil when `work` is used up.
  package mutating func items(_ selector: Selector, for fields: [ItemSelector], work: inout Int) -> [PageItems]? {
    guard let items = selector.items(in: primary, work: &work) else { return nil }
    var chosen = fields.map { _ in items }
    guard source != nil else { return chosen }
    let unmatched = fields.indices.filter { !Self.matches(fields[$0], in: items, work: &work) }
    guard !unmatched.isEmpty, let html = fallback() else { return chosen }
    guard let others = selector.items(in: html, work: &work) else { return nil }
    guard !items.elements.isEmpty else { return fields.map { _ in others } }
    for index in unmatched where Self.matches(fields[index], in: others, work: &work) {
      // Otherwise a row could get the field of another item.
      if others.elements.count == items.elements.count { chosen[index] = others } else { hasLostField = true }
    }
    return chosen
  }

  private mutating func fallback() -> HTMLDocument? {
    if html == nil, let source { html = HTMLDocument(source) }
    return html
  }

  /// True when `work` is used up, so that the search for the values reports it.
  private static func matches(_ field: ItemSelector, in items: PageItems, work: inout Int) -> Bool {
    var search = ItemSearch(field, in: items, limit: 1)
    let outputs = field.outputs.map(\.output)
    return items.elements.contains { search.values(of: $0, work: &work).map(outputs.match) ?? true }
  }
}

extension [SelectorOutput] {
  /// To the HTML parser, the URL in a feed's `link` is the own text of its item. In the XML, that text is empty.
  fileprivate func match(_ values: [String]) -> Bool {
    self == [.ownText] ? values.contains { !$0.isEmpty } : !values.isEmpty
  }
}
