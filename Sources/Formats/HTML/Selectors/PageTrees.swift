import XML

/// The parsed trees of a response body that selectors are matched against.
///
/// An HTML response has one tree. An XML response, such as a feed, is parsed as XML first. If a selector matches
/// nothing in that tree, the same source is parsed as HTML and the selector is tried again. Unlike the XML parser, the
/// HTML parser adds a `body` element and parses the markup inside CDATA sections.
///
/// `rows` extracts a table from the page. Each item (a repeated element, such as a feed entry) yields one row. Each
/// field (a selector relative to the item, such as `title`) yields one column.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from the budget.
package struct PageTrees {
  /// The number of leading bytes that are searched for a feed's root element.
  private static let prologBytes = 4 << 10

  /// The tree that selectors are tried on first: the XML tree of an XML response, and otherwise the HTML tree.
  package let primary: HTMLDocument
  /// The XML source; nil unless `primary` is the XML parser's tree.
  private let source: [UInt8]?
  /// The HTML parser's tree of `source`, built on first use.
  private var html: HTMLDocument?
  /// Whether `rows` left a field empty although the field matches in the HTML parser's tree. This happens if the two
  /// trees have different numbers of items, because the matches then cannot be assigned to rows.
  package private(set) var hasLostField = false

  package init(html: HTMLDocument) {
    primary = html
    source = nil
  }

  package init(xml: HTMLDocument, source: [UInt8]) {
    primary = xml
    self.source = source
  }

  /// Returns whether to try the XML parser for this text. The media type alone is not enough: many servers send feeds
  /// as `text/html` or `text/plain`, and many HTML pages begin with an XML declaration.
  ///
  /// - Parameter mediaType: the media type in lowercase, without parameters.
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

  /// Returns whether the XML has a `link` element with an end tag, or a CDATA section. Parsing the source as HTML may
  /// lose the text of those, whereas most other XML parses as intended.
  package static func needsXMLParser(_ source: [UInt8]) -> Bool {
    source.withUnsafeBufferPointer { $0.contains(word: "</link>") || $0.contains(word: "<![cdata[") }
  }

  /// Returns the result of `Selector.values` for `primary`. If that is an XML tree without a match, returns the values
  /// from the HTML parser's tree instead, provided that it has any.
  package mutating func values(of selector: Selector, limit: Int, work: inout Int, resolve: URLResolver) -> [String]? {
    let values = selector.values(in: primary, limit: limit, work: &work, resolve: resolve)
    guard source != nil, let values, !selector.groups.map(\.output).countAsMatch(values),
      let html = htmlTree(work: &work)
    else { return values }
    return selector.values(in: html, limit: limit, work: &work, resolve: resolve).map { $0.isEmpty ? values : $0 }
  }

  /// Returns a row for each item that `selector` matches, or nil if the `work` budget is exhausted.
  package mutating func rows(_ selector: Selector, fields: [ItemRows.Field], work: inout Int) -> ItemRows? {
    guard let items = selector.items(in: primary, work: &work) else { return nil }
    var rows = ItemRows(items, fields: fields, source: source)
    guard source != nil else { return rows }
    let unmatched = fields.indices.filter { !Self.matches(fields[$0].selector, in: items, work: &work) }
    guard !unmatched.isEmpty, let html = htmlTree(work: &work) else { return rows }
    guard let htmlItems = selector.items(in: html, work: &work) else { return nil }
    guard !items.elements.isEmpty else { return ItemRows(htmlItems, fields: fields, source: nil) }
    for index in unmatched where Self.matches(fields[index].selector, in: htmlItems, work: &work) {
      // The items of the two trees are paired by index. If their counts differ, a row could get another item's value.
      if htmlItems.elements.count == items.elements.count {
        rows.search(field: index, in: htmlItems)
      } else if !(0..<rows.count).contains(where: { rows.hasMatchInCDATA(field: index, row: $0, work: &work) }) {
        hasLostField = true
      }
    }
    return rows
  }

  /// Returns the HTML parser's tree of the XML source, or nil if the response is not XML.
  private mutating func htmlTree(work: inout Int) -> HTMLDocument? {
    if html == nil, let source { html = HTMLDocument(source, inside: 0, of: primary, work: &work) }
    return html
  }

  /// Returns whether the field matches in any item. Also returns true if the `work` budget is exhausted, so that the
  /// field is not treated as unmatched. The exhaustion is reported later, when the field's values are read.
  private static func matches(_ field: ItemSelector, in items: PageItems, work: inout Int) -> Bool {
    var search = ItemSearch(field, in: items, limit: 1)
    let outputs = field.outputs.map(\.output)
    return items.elements.contains { search.values(of: $0, work: &work).map(outputs.countAsMatch) ?? true }
  }
}

extension [SelectorOutput] {
  /// Returns whether `values` count as a match for a selector list with these outputs. Normally any value does.
  ///
  /// If the only output is `::own-text`, at least one value must be non-empty. This lets `item::own-text` find the URL
  /// in a feed's `<item><link>URL</link></item>`. In the XML tree the item's own text is empty, so the HTML parser's
  /// tree is tried. There, `link` is a void element, which makes the URL the item's own text.
  fileprivate func countAsMatch(_ values: [String]) -> Bool {
    self == [.ownText] ? values.contains { !$0.isEmpty } : !values.isEmpty
  }
}
