/// A streaming parser that extracts the `<loc>` URLs from a sitemap or sitemap index (sitemaps.org protocol 0.9).
package struct SitemapScanner: Sendable {
  /// Whether the document is a sitemap index. Valid once the root element has been read.
  package private(set) var isIndex = false
  private var scanner = XMLScanner()
  /// The namespace prefix of the root element. Elements with a different prefix, such as the extension `image:loc`, are
  /// ignored.
  private var prefix: [UInt8] = []
  /// The text read so far of the open `<loc>` element, or nil outside one.
  private var location: [UInt8]?
  /// Whether the open `<url>` or `<sitemap>` element has had a `<loc>` child so far, or nil if no such element is open.
  private var entryHasLocation: Bool?

  package init() {}

  /// Appends more input. Call this only after `next` has returned nil.
  package mutating func append(_ bytes: [UInt8]) { scanner.append(bytes) }

  /// Throws unless the root element has been opened and closed. Call this at the end of the input.
  package func end() throws(XMLError) { try scanner.end() }

  /// Returns the text of the next `<loc>`, or nil if more input is needed. A `<url>` without a `<loc>` yields an empty
  /// array, whereas a `<sitemap>` without one is skipped.
  package mutating func next() throws(XMLError) -> [UInt8]? {
    while let event = try scanner.next() {
      switch event {
      case .start(let tag): try start(tag)
      case .text(let part):
        location?.append(contentsOf: part)
        guard location?.count ?? 0 <= XMLScanner.maxTokenBytes else {
          throw XMLError(message: "a <loc> exceeds the limit of \(XMLScanner.maxTokenBytes >> 20) MiB")
        }
      // At an end event, `scanner.depth` excludes the element that ended. It is 2 after `</loc>`, and 1 after `</url>`
      // or `</sitemap>`.
      case .end where scanner.depth == 2 && location != nil:
        entryHasLocation = true
        return location.take()
      case .end where scanner.depth == 1: if entryHasLocation.take() == false, !isIndex { return [] }
      case .end: break
      }
    }
    return nil
  }

  private mutating func start(_ tag: XMLTag) throws(XMLError) {
    if scanner.depth == 1 {
      prefix = Array(tag.prefix)
      isIndex = tag.isNamed("sitemapindex")
      guard isIndex || tag.isNamed("urlset") else {
        throw XMLError(
          message: "this XML is not a sitemap: its root element is \(XMLError.quoted(tag.name)), not 'urlset'")
      }
    }
    guard tag.prefix.elementsEqual(prefix) else { return }
    if scanner.depth == 2, tag.isNamed(isIndex ? "sitemap" : "url") { entryHasLocation = false }
    if scanner.depth == 3, entryHasLocation != nil, tag.isNamed("loc") { location = [] }
  }
}
