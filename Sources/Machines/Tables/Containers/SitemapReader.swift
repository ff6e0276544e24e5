import XML

/// Converts a sitemap (sitemaps.org, 0.9) incrementally to CSV with one record, the URL, for each `<url>` entry.
package struct SitemapReader: Sendable {
  private var scanner = SitemapScanner()
  private var byteCount = 0

  package init() {}

  /// Whether the file begins like XML. Sitemaps are the only supported XML input.
  package static func isXML(_ head: [UInt8]) -> Bool {
    let text = Whitespace.trimmed(head.prefix(4_096))
    let openings: [StaticString] = ["<?xml", "<urlset", "<sitemapindex", "<!--", "<!DOCTYPE"]
    return openings.contains { text.has($0, at: text.startIndex) }
  }

  /// - Returns: the records that these bytes complete; possibly none.
  package mutating func read(_ bytes: [UInt8]) throws(TableError) -> [UInt8] {
    byteCount += bytes.count
    guard byteCount <= TableLimits.maxDecompressedBytes else {
      throw TableError(.content, "the sitemap exceeds the limit of \(TableLimits.maxDecompressedBytes >> 20) MiB")
    }
    scanner.append(bytes)
    var text: [UInt8] = []
    while let location = try TableError.convertingXMLError(scanner.next()) {
      let url = Whitespace.trimmed(location[...])
      if scanner.isIndex { throw Self.indexError(example: url) }
      // An entry without a location gives an empty record, so that it is reported as invalid and not dropped.
      TextOrigin.append(cell: url, to: &text)
      text.append(0x0a)
    }
    return text
  }

  /// Verifies that the sitemap is complete.
  package func end() throws(TableError) {
    try TableError.convertingXMLError(scanner.end())
    if scanner.isIndex { throw Self.indexError(example: nil) }
  }

  private static func indexError(example: ArraySlice<UInt8>?) -> TableError {
    TableError(
      .content,
      "this is a sitemap index, which lists sitemaps and not pages: download its sitemaps and pass those"
        + (example.map { ", such as \(TableError.quoted($0))" } ?? ""))
  }
}
