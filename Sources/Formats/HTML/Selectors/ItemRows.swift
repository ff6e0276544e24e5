/// The values extracted from a page's items (repeated elements, such as products or feed entries), with one row per
/// item and one column per field. A field is a CSS selector that is applied to each item, such as `.price`.
///
/// An HTML page has one parse tree. XML, such as a feed, often embeds HTML in CDATA sections, which the XML parser
/// treats as plain text. So that selectors can match that HTML too, up to three trees are searched:
/// 1. The XML parser's tree, by default.
/// 2. The HTML parser's tree of the whole source. `PageTrees`, which creates the rows, switches a field to this tree if
///    the field matches there but in no item of the first tree.
/// 3. The HTML parser's tree of one item, without the CDATA delimiters. It is built if a field has no value in an item
///    that contains CDATA sections. Each item is parsed separately, because in a shared tree a tag that one item leaves
///    open would enclose the later items and capture their values.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from that budget.
package struct ItemRows {
  package struct Field {
    let selector: ItemSelector
    let limit: Int

    /// Creates a field that yields at most `limit` values per item.
    package init(_ selector: ItemSelector, limit: Int) {
      self.selector = selector
      self.limit = limit
    }
  }

  /// The element names that both feeds and HTML use. When an item is parsed as HTML, only the item and its direct
  /// children keep these names; deeper elements lose them. This stops a `title` field from matching the `title` of an
  /// SVG icon in the embedded HTML and returning that as the title of the feed item.
  private static let sharedNames = ["link", "source", "summary", "title"]
  private static let cdataStart = Array("<![CDATA[".utf8)
  private static let cdataEnd = Array("]]>".utf8)

  private let items: PageItems
  private let fields: [Field]
  /// The XML source; nil unless the items are in the XML parser's tree.
  private let source: [UInt8]?
  /// For each field, its search and the item elements to search, one per row. Different fields may search different
  /// trees; see `search(field:in:)`.
  private var columns: [(search: ItemSearch, elements: [HTMLDocument.Node])]
  /// The last item that was parsed separately, cached for the other fields of its row.
  private var parsed: (row: Int, item: PageItems?)?

  init(_ items: PageItems, fields: [Field], source: [UInt8]?) {
    self.items = items
    self.fields = fields
    self.source = source
    columns = fields.map { (ItemSearch($0.selector, in: items, limit: $0.limit), items.elements) }
  }

  package var count: Int { items.elements.count }

  /// Switches a field to searching `htmlItems`. These must be the same items as `items`, but in the tree that the HTML
  /// parser built from the whole XML source.
  mutating func search(field: Int, in htmlItems: PageItems) {
    columns[field] = (ItemSearch(fields[field].selector, in: htmlItems, limit: fields[field].limit), htmlItems.elements)
  }

  /// Returns a field's values for one item in document order, or nil if the `work` budget is exhausted.
  package mutating func values(field: Int, row: Int, work: inout Int, resolve: URLResolver) -> [String]? {
    let item = columns[field].elements[row]
    let values = columns[field].search.values(of: item, work: &work, resolve: resolve)
    guard values?.isEmpty == true else { return values }
    return valuesInCDATA(field: field, row: row, work: &work, resolve)
  }

  /// Returns whether the field has a value when the item's CDATA sections are read as HTML. Also returns true if the
  /// `work` budget runs out.
  mutating func hasMatchInCDATA(field: Int, row: Int, work: inout Int) -> Bool {
    valuesInCDATA(field: field, row: row, work: &work) { reference, _ in reference } != []
  }

  private mutating func valuesInCDATA(field: Int, row: Int, work: inout Int, _ resolve: URLResolver) -> [String]? {
    guard let source, let range = items.document.rangesWithCDATA[items.elements[row]] else { return [] }
    if parsed?.row != row {
      work -= range.count
      guard work >= 0 else { return nil }
      parsed = (row, parse(source[range], of: items.elements[row], work: &work))
    }
    guard let item = parsed?.item else { return [] }
    var search = ItemSearch(fields[field].selector, in: item, limit: fields[field].limit)
    return search.values(of: item.elements[0], work: &work, resolve: resolve)
  }

  /// Parses one XML item as HTML. Returns nil if the HTML parser drops the item's own element, as it does with a `tr`
  /// outside a table.
  private func parse(_ markup: ArraySlice<UInt8>, of element: HTMLDocument.Node, work: inout Int) -> PageItems? {
    let xml = items.document
    // This is the HTML parser in XHTML mode, so that an empty element such as `<author/>` does not enclose its
    // siblings.
    let html = HTMLDocument(
      Self.removingCDATADelimiters(markup), isXHTML: true, inside: xml.parent(of: element) ?? 0, of: xml, work: &work)
    let name = html.nameID(xml.text(of: xml.name(of: element)))
    let nodes = 0..<HTMLDocument.Node(html.nodeCount)
    guard let root = nodes.first(where: { html.name(of: $0) == name }) else { return nil }
    let shared = Self.sharedNames.compactMap(html.nameID)
    let conflictingElements = nodes.filter {
      shared.contains(html.name(of: $0)) && $0 != root && html.parent(of: $0) != root
    }
    return PageItems([root], in: html.edited { tree in for node in conflictingElements { tree.removeName(of: node) } })
  }

  private static func removingCDATADelimiters(_ markup: ArraySlice<UInt8>) -> [UInt8] {
    var result: [UInt8] = []
    var rest = markup
    var isInside = false
    while let byte = rest.first {
      let delimiter = isInside ? cdataEnd : cdataStart
      if byte == delimiter[0], rest.starts(with: delimiter) {
        rest.removeFirst(delimiter.count)
        isInside.toggle()
      } else {
        result.append(rest.removeFirst())
      }
    }
    return result
  }
}
