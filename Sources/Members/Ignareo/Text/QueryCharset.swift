internal import Charsets
internal import Crawl
internal import HTML

/// The charset of a page that is not in Unicode. Browsers send the queries of its links in that charset too (URL
/// Standard, "percent-encode after encoding"), and so its server expects them.
///
/// Both directions may load a table, so neither runs on an event loop.
struct QueryCharset: Sendable {
  private let charset: Charset

  /// Returns only off the event loop, unless it returns nil.
  init?(of page: Page) throws {
    charset = try page.charset()
    guard charset != .utf8, charset.isASCIICompatible else { return nil }
    try page.leaveLoop()
  }

  /// Whether a link's URL depends on its page's charset.
  static func matters(to href: String) -> Bool { query(of: href) != nil }

  var decoder: CharsetDecoder { { [charset] in BodyText.coded(charset, from: 0).decode($0) ?? $0 } }

  func encodingQueries(of links: [PageLinks.Link]) -> [PageLinks.Link] {
    links.map { [encoder] in .init(href: encoder($0.href), isNofollow: $0.isNofollow) }
  }

  func encodingQuery(of href: String) -> String { encoder(href) }

  /// `encodingQuery` for many links.
  var encoder: (String) -> String {
    guard let writer = CharsetWriter(charset) else { return { $0 } }
    return { Self.encodingQuery(of: $0, writer) }
  }

  private static func encodingQuery(of href: String, _ writer: CharsetWriter) -> String {
    guard let query = query(of: href) else { return href }
    let escaped = writer.bytes(of: query) { "%26%23\($0.value)%3B" }.map(escaped).joined()
    return String(href.unicodeScalars[..<query.startIndex]) + escaped + String(href.unicodeScalars[query.endIndex...])
  }

  /// Nil if there is none, or it is ASCII.
  private static func query(of href: String) -> Substring? {
    guard href.utf8.count != href.utf16.count else { return nil }
    let query = href.utf8.prefix { $0 != UInt8(ascii: "#") }.drop { $0 != UInt8(ascii: "?") }
    return query.contains { $0 >= 0x80 } ? Substring(query) : nil
  }

  /// The URL parser deals with the rest of ASCII. A `#` here is half of a character in ISO-2022-JP.
  private static func escaped(_ byte: UInt8) -> String {
    guard byte >= 0x80 || byte == UInt8(ascii: "#") else { return String(Unicode.Scalar(byte)) }
    return "%" + String(byte, radix: 16, uppercase: true)
  }
}
