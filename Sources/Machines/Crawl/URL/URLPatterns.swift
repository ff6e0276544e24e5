import HTTP
import JSON
import Pattern

/// Converts bytes from a page's charset to UTF-8.
package typealias CharsetDecoder = @Sendable ([UInt8]) -> [UInt8]

/// Matches URLs against a crawl's patterns and scope prefixes.
extension CrawlURL {
  /// Whether a pattern matches the URL as it is requested, or as a browser's address bar shows it.
  ///
  /// - Parameter decoder: the decoder for the charset of the page that contains the link; nil for UTF-8.
  /// - Returns: nil if the work budget (`steps`) runs out.
  func matches(_ patterns: [Pattern], decoder: CharsetDecoder?, steps: inout Int) -> Bool? {
    guard !patterns.isEmpty else { return false }
    for text in spellings(decoder) {
      for pattern in patterns {
        do {
          if try pattern.firstMatch(in: text.span, groups: 0, stepsLeft: &steps) != nil { return true }
        } catch { return nil }
      }
    }
    return false
  }

  /// Cloudflare serves these paths itself, and its scripts replace the links to them.
  var isCloudflarePath: Bool { path.starts(with: "/cdn-cgi/".utf8) }

  /// Sites differ in which characters they escape, so the decoded forms count too.
  func hasPrefix(_ prefix: CrawlURL) -> Bool {
    if bytes[...].hasPrefix(prefix.bytes) { return true }
    guard originBytes == prefix.originBytes, pathAndQuery.contains(.percent) || prefix.bytes.contains(.percent) else {
      return false
    }
    let own = PercentEncoding.normalized(pathAndQuery)
    let start = PercentEncoding.normalized(prefix.pathAndQuery)
    // `?tag=R&` ends a value, and so excludes `?tag=R%26D`.
    guard prefix.query.last != UInt8(ascii: "&") else { return own.starts(with: start) }
    return Self.decoded(own[...], plusIsSpace: false).starts(with: Self.decoded(start[...], plusIsSpace: false))
  }

  /// Returns the forms of the URL that patterns are matched against: as requested, decoded as UTF-8, and decoded in the
  /// page's charset.
  private func spellings(_ decoder: CharsetDecoder?) -> [[UInt8]] {
    guard pathAndQuery.contains(.percent) || query.contains(UInt8(ascii: "+")) else { return [bytes] }
    let start = originBytes + Self.decoded(path, plusIsSpace: false)
    let query = Self.decoded(pathAndQuery[path.endIndex...], plusIsSpace: true)
    let utf8 = Array(String(decoding: start + query, as: UTF8.self).utf8)
    guard let decoder else { return [bytes, utf8] }
    // Browsers write a path in UTF-8 whatever the page's charset is, but servers need not.
    let isPathUTF8 = String(validating: start, as: UTF8.self) != nil
    return [bytes, utf8, (isPathUTF8 ? Array(start) : decoder(Array(start))) + decoder(query)]
  }

  /// Percent-decodes the text, except for `%2F` and `%3F`. Thus `\?` matches only a query, and `/admin` does not match
  /// `?next=%2Fadmin`.
  private static func decoded(_ text: ArraySlice<UInt8>, plusIsSpace: Bool) -> [UInt8] {
    var guarded: [UInt8] = []
    for index in text.indices {
      guarded.append(text[index])
      guard text[index] == .percent else { continue }
      let code = text[index...].dropFirst().prefix(2).lowercased
      if code == "2f" || code == "3f" { guarded += "25".utf8 }
    }
    return PercentEncoding.decoded(guarded, plusIsSpace: plusIsSpace)
  }
}
