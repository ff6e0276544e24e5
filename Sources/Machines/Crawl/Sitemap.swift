import HTTP
import XML

/// A sitemap or sitemap index (sitemaps.org): XML, a feed or a URL on each line, possibly gzipped.
package struct Sitemap: Sendable {
  package struct Invalid: Error { package let message: String }

  /// Whether the file lists sitemaps instead of pages.
  package let isIndex: Bool
  package let locations: [String]

  package init(_ body: [UInt8]) throws(Invalid) {
    // The byte sequences are gzip's magic number and the UTF-8 byte order mark.
    let bytes = body.starts(with: [0x1f, 0x8b]) ? try Self.decompress(body) : body
    let text = bytes.dropFirst(bytes.starts(with: [0xef, 0xbb, 0xbf]) ? 3 : 0).trimmed
    guard text.first == UInt8(ascii: "<") else {
      let lines = text.lazy.split { $0 == 0x0a || $0 == 0x0d }.map { ArraySlice($0).trimmed }
      let urls = lines.filter { $0.prefix(4).lowercased == "http" }
      guard !urls.isEmpty || text.isEmpty else { throw Invalid(message: "it is neither XML nor a list of URLs") }
      isIndex = false
      locations = urls.map { String(decoding: $0, as: UTF8.self) }
      return
    }
    var scanner = SitemapScanner()
    var locations = [String]()
    do throws(XMLError) {
      let document = Array(text)
      if let links = try FeedLinks.of(document) {
        locations = links
      } else {
        scanner.append(document)
        while let entry = try scanner.next() {
          if !entry.isEmpty { locations.append(String(decoding: entry, as: UTF8.self)) }
        }
        try scanner.end()
      }
    } catch { throw Invalid(message: error.message) }
    isIndex = scanner.isIndex
    self.locations = locations
  }

  private static func decompress(_ body: [UInt8]) throws(Invalid) -> [UInt8] {
    let reader = GzipReader()
    var text = [UInt8]()
    var offset = 0
    do throws(GzipError) {
      while text.count <= CrawlLimits.sitemapBytes, let piece = try reader.next(in: body.span, at: &offset) {
        text += piece
      }
      if text.count <= CrawlLimits.sitemapBytes { try reader.end() }
    } catch { throw Invalid(message: "\(error)") }
    guard text.count <= CrawlLimits.sitemapBytes else {
      throw Invalid(message: "it is larger than \(CrawlLimits.sitemapBytes >> 20) MiB")
    }
    return text
  }
}
