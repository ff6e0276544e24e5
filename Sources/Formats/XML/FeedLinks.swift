/// Reads the URLs of the entries of an RSS 2.0 or Atom feed, which sitemaps.org accepts as a sitemap.
package enum FeedLinks {
  /// Returns nil if the document is another kind of XML.
  package static func of(_ document: [UInt8]) throws(XMLError) -> [String]? {
    var scanner = XMLScanner()
    scanner.append(document)
    var links: [String] = []
    /// The depth of the open `item` or `entry`.
    var entryDepth: Int?
    /// The text so far of an item's open `link`.
    var text: [UInt8]?
    var hasBase = false
    while let event = try scanner.next() {
      if case .start(let tag) = event, !hasBase { hasBase = try tag.attribute("base") != nil }
      switch event {
      case .start(let tag) where scanner.depth == 1: guard tag.isNamed("rss") || tag.isNamed("feed") else { return nil }
      case .start(let tag) where entryDepth == nil:
        if tag.isNamed("item") || tag.isNamed("entry") { entryDepth = scanner.depth }
      case .start(let tag) where entryDepth == scanner.depth - 1 && tag.isNamed("link"):
        guard try tag.attribute("rel") ?? "alternate" == "alternate" else { continue }
        if let href = try tag.attribute("href") { links.append(href) } else { text = [] }
      case .start: break
      case .text(let part): text?.append(contentsOf: part)
      case .end:
        if let link = text.take(), !link.isEmpty { links.append(String(decoding: link, as: UTF8.self)) }
        if entryDepth == scanner.depth + 1 { entryDepth = nil }
      }
    }
    try scanner.end()
    guard !hasBase || links.allSatisfy({ $0.contains("://") }) else {
      throw XMLError(message: "its links are relative to an xml:base, but a sitemap needs absolute URLs")
    }
    return links
  }
}
