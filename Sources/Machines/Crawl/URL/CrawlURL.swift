package import HTTP
package import JSON

/// An `http` or `https` URL as a crawl requests it: without fragment, user and password.
package struct CrawlURL: Equatable, Sendable {
  /// ASCII.
  let bytes: [UInt8]
  private let pathStart: Int
  /// The index of the `?`, or the end.
  private let pathEnd: Int

  package init?(_ url: ParsedURL) {
    guard url.isHTTP else { return nil }
    let url = url.hasCredentials ? url.withoutFragment.withoutCredentials : url.withoutFragment
    let path = url.pathBytes
    bytes = url.bytes
    pathStart = path.startIndex
    pathEnd = path.endIndex
  }

  package init?(_ text: String) {
    guard let url = ParsedURL(text) else { return nil }
    self.init(url)
  }

  /// Reads `meta.site`: the start URL of the input row that a task or a result of `crawl FILE` belongs to.
  package init?(siteOf meta: JSONValue?) {
    guard let text = meta?["site"]?.string, let url = Self(text) ?? Self("http://" + text.drop(while: \.isWhitespace))
    else { return nil }
    self = url
  }

  package var text: String { String(decoding: bytes, as: UTF8.self) }
  package var origin: String { String(decoding: originBytes, as: UTF8.self) }

  var originBytes: ArraySlice<UInt8> { bytes[..<pathStart] }
  package var path: ArraySlice<UInt8> { bytes[pathStart..<pathEnd] }
  /// Without its `?`.
  var query: ArraySlice<UInt8> { bytes[pathEnd...].dropFirst() }
  var pathAndQuery: ArraySlice<UInt8> { bytes[pathStart...] }
}
