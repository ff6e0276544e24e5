internal import Charsets
internal import Crawl
internal import HTML

/// Encodes the query strings of links in the charset of a non-Unicode page. Browsers do the same (URL Standard,
/// "percent-encode after encoding"), so the page's server expects that encoding.
///
/// Encoding and decoding may both load a charset table, so neither runs on an event loop.
struct QueryCharset: Sendable {
  private let charset: Charset

  /// Returns nil if the page's links use UTF-8. For any other page, throws if called on an event loop, so that the
  /// caller retries on a background thread.
  init?(of page: Page) throws {
    charset = try page.charset()
    guard charset != .utf8, charset.isASCIICompatible else { return nil }
    try page.leaveLoop()
  }

  /// Whether a link's URL depends on its page's charset.
  static func matters(to href: String) -> Bool { query(of: href) != nil }

  /// Converts bytes in the page's charset to UTF-8.
  var decoder: CharsetDecoder { { [charset] in BodyText.coded(charset, from: 0).decode($0) ?? $0 } }

  func encodingQueries(of links: [PageLinks.Link]) -> [PageLinks.Link] {
    links.map { [encoder] in .init(href: encoder($0.href), isNofollow: $0.isNofollow) }
  }

  func encodingQuery(of href: String) -> String { encoder(href) }

  /// A reusable form of `encodingQuery`, for encoding many links.
  var encoder: (String) -> String {
    guard let writer = CharsetWriter(charset) else { return { $0 } }
    return { Self.encodingQuery(of: $0, writer) }
  }

  private static func encodingQuery(of href: String, _ writer: CharsetWriter) -> String {
    guard let query = query(of: href) else { return href }
    // As in browsers, a character that the charset lacks becomes `&#N;`, percent-encoded.
    let escaped = writer.bytes(of: query) { "%26%23\($0.value)%3B" }.map(escaped).joined()
    return String(href.unicodeScalars[..<query.startIndex]) + escaped + String(href.unicodeScalars[query.endIndex...])
  }

  /// Returns the query of `href`, or nil if there is no query or the query is all ASCII.
  private static func query(of href: String) -> Substring? {
    // A fast path: the two lengths are equal only for ASCII text.
    guard href.utf8.count != href.utf16.count else { return nil }
    let query = href.utf8.prefix { $0 != UInt8(ascii: "#") }.drop { $0 != UInt8(ascii: "?") }
    return query.contains { $0 >= 0x80 } ? Substring(query) : nil
  }

  /// Percent-encodes non-ASCII bytes and `#`, which can occur here as half of an ISO-2022-JP character. The URL parser
  /// escapes other ASCII bytes later.
  private static func escaped(_ byte: UInt8) -> String {
    guard byte >= 0x80 || byte == UInt8(ascii: "#") else { return String(Unicode.Scalar(byte)) }
    return "%" + String(byte, radix: 16, uppercase: true)
  }
}
