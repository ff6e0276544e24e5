/// Converts a sitemap (sitemaps.org, 0.9) to a list of URLs while it is read: see `TextOrigin`.
package struct SitemapReader: Sendable {
  private var scanner = XMLScanner()
  private var byteCount = 0
  /// The root's namespace prefix. Extensions such as `image:loc` have another.
  private var prefix: [UInt8] = []
  private var isIndex = false
  /// Of the open `<loc>`.
  private var location: [UInt8]?
  /// nil outside a `<url>` or `<sitemap>`.
  private var entryHasLocation: Bool?

  package init() {}

  /// Whether a file begins as XML, and so is a sitemap or nothing that can be read.
  package static func begins(_ head: [UInt8]) -> Bool {
    let text = Blank.trimmed(head.prefix(4_096))
    let openings: [StaticString] = ["<?xml", "<urlset", "<sitemapindex", "<!--", "<!DOCTYPE"]
    return openings.contains { text.has($0, at: text.startIndex) }
  }

  /// - Returns: the records that these bytes complete; possibly none.
  package mutating func read(_ bytes: [UInt8]) throws(TableError) -> [UInt8] {
    byteCount += bytes.count
    guard byteCount <= TableLimits.decompressedBytes else {
      throw TableError(.content, "the sitemap exceeds the limit of \(TableLimits.decompressedBytes >> 20) MiB")
    }
    scanner.append(bytes)
    var text: [UInt8] = []
    while let event = try scanner.next() {
      switch event {
      case .start(let tag): try start(tag)
      case .text(let part):
        location?.append(contentsOf: part)
        guard location?.count ?? 0 <= TableLimits.rowBytes else {
          throw TableError(.content, "a <loc> exceeds the limit of \(TableLimits.rowBytes >> 20) MiB")
        }
      case .end: try endElement(&text)
      }
    }
    return text
  }

  /// Verifies that the sitemap is complete.
  package func end() throws(TableError) {
    try scanner.end()
    if isIndex { throw Self.indexError(example: nil) }
  }

  private mutating func start(_ tag: XMLTag) throws(TableError) {
    if scanner.depth == 1 {
      (prefix, isIndex) = (Array(tag.prefix), tag.isNamed("sitemapindex"))
      guard isIndex || tag.isNamed("urlset") else {
        throw TableError(
          .content, "this XML is not a sitemap: its root element is \(TableError.quoted(tag.name)), not 'urlset'")
      }
    }
    guard tag.prefix.elementsEqual(prefix) else { return }
    if scanner.depth == 2, tag.isNamed(isIndex ? "sitemap" : "url") { entryHasLocation = false }
    if scanner.depth == 3, entryHasLocation != nil, tag.isNamed("loc") { location = [] }
  }

  private mutating func endElement(_ text: inout [UInt8]) throws(TableError) {
    if scanner.depth == 2, let url = location.map({ Blank.trimmed($0[...]) }) {
      if isIndex { throw Self.indexError(example: url) }
      TextOrigin.append(cell: url, to: &text)
      text.append(0x0a)
      (location, entryHasLocation) = (nil, true)
    } else if scanner.depth == 1 {
      // An empty record, so that the entry is reported as invalid and not dropped.
      if entryHasLocation == false, !isIndex { text += "\"\"\n".utf8 }
      entryHasLocation = nil
    }
  }

  private static func indexError(example: ArraySlice<UInt8>?) -> TableError {
    TableError(
      .content,
      "this is a sitemap index, which lists sitemaps and not pages: download its sitemaps and pass those"
        + (example.map { ", such as \(TableError.quoted($0))" } ?? ""))
  }
}
