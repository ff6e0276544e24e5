import XML

/// The trees of a response in which selectors look.
///
/// XML has two. A selector that matches nothing in its own tree is tried in the one that the HTML parser builds, which
/// has a `body`, and the elements inside CDATA.
package struct PageTrees {
  /// The root element of a feed starts within so many bytes.
  private static let prologBytes = 4 << 10

  package let primary: HTMLDocument
  /// Nil unless `primary` is the tree of this XML.
  private let source: [UInt8]?
  /// Built on first use.
  private var html: HTMLDocument?
  /// Whether a field of the items matches only in the HTML parser's tree, but that has other items.
  package private(set) var hasLostField = false

  package init(html: HTMLDocument) { (primary, source) = (html, nil) }

  package init(xml: HTMLDocument, source: [UInt8]) { (primary, self.source) = (xml, source) }

  /// Whether selectors try the XML parser for this text. Many servers send feeds as `text/html` or `text/plain`, and
  /// many HTML pages begin with an XML declaration.
  ///
  /// - Parameter mediaType: in lower case, without parameters.
  package static func isXML(_ text: [UInt8], mediaType: String?) -> Bool {
    let isHTML = mediaType == "text/html" || mediaType == "application/xhtml+xml"
    if !isHTML, let mediaType, mediaType.hasSuffix("/xml") || mediaType.hasSuffix("+xml") { return true }
    let prolog = text.prefix(prologBytes).trimmingPrefix("\u{FEFF}".utf8).drop(while: \.isSpace)
    guard prolog.first == UInt8(ascii: "<") else { return false }
    if !isHTML, prolog.starts(with: "<?xml".utf8) { return true }
    var scanner = XMLScanner(skipsDoctype: true)
    scanner.append(Array(prolog))
    guard case .start(let root)? = try? scanner.next() else { return false }
    return root.name.equals("rss") || root.name.equals("feed") || root.name.equals("rdf:rdf")
  }

  /// Whether XML has text that the HTML parser would lose. It reads most other XML as it is meant.
  package static func needsXMLParser(_ source: [UInt8]) -> Bool {
    source.withUnsafeBufferPointer { $0.contains(word: "</link>") || $0.contains(word: "<![cdata[") }
  }

  /// As `Selector.values`.
  package mutating func values(of selector: Selector, limit: Int, work: inout Int, resolve: URLResolver) -> [String]? {
    let values = selector.values(in: primary, limit: limit, work: &work, resolve: resolve)
    guard source != nil, let values, !selector.groups.map(\.output).match(values), let html = fallback(work: &work)
    else { return values }
    return selector.values(in: html, limit: limit, work: &work, resolve: resolve).map { $0.isEmpty ? values : $0 }
  }

  /// Nil when `work` is used up.
  package mutating func rows(_ selector: Selector, fields: [ItemRows.Field], work: inout Int) -> ItemRows? {
    guard let items = selector.items(in: primary, work: &work) else { return nil }
    var rows = ItemRows(items, fields: fields, source: source)
    guard source != nil else { return rows }
    let unmatched = fields.indices.filter { !Self.matches(fields[$0].selector, in: items, work: &work) }
    guard !unmatched.isEmpty, let html = fallback(work: &work) else { return rows }
    guard let others = selector.items(in: html, work: &work) else { return nil }
    guard !items.elements.isEmpty else { return ItemRows(others, fields: fields, source: nil) }
    for index in unmatched where Self.matches(fields[index].selector, in: others, work: &work) {
      // Otherwise a row could get the field of another item.
      if others.elements.count == items.elements.count {
        rows.search(field: index, in: others)
      } else if !(0..<rows.count).contains(where: { rows.hasMatchInCDATA(field: index, row: $0, work: &work) }) {
        hasLostField = true
      }
    }
    return rows
  }

  private mutating func fallback(work: inout Int) -> HTMLDocument? {
    if html == nil, let source { html = HTMLDocument(source, inside: 0, of: primary, work: &work) }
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
