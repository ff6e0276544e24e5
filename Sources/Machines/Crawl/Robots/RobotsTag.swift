/// The response header `X-Robots-Tag`, such as `noindex, nofollow` or `otherbot: none`.
package enum RobotsTag {
  /// Directives in which a colon precedes a value. Any other colon follows a crawler's name.
  private static let directivesWithValues = [
    "max-snippet", "max-image-preview", "max-video-preview", "unavailable_after",
  ]

  /// - Parameter agents: the crawler's names, in lower case.
  package static func isNofollow(_ value: String, agents: [String]) -> Bool {
    // Whether the directives are meant for this crawler. A crawler's name applies until the next name.
    var applies = true
    for item in Array(value.utf8).split(separator: UInt8(ascii: ",")) {
      var directive = item
      if let colon = item.firstIndex(of: .colon) {
        let name = item[..<colon].trimmed
        // The date of `unavailable_after` has a comma, and then a time with colons.
        if directivesWithValues.contains(name.lowercased) || name.contains(where: \.isSpace) { continue }
        applies = agents.contains(name.lowercased)
        directive = item[(colon + 1)...]
      }
      let words = directive.split(whereSeparator: \.isSpace).map(\.lowercased)
      if applies, !directive.contains(.colon), words.contains("nofollow") || words.contains("none") { return true }
    }
    return false
  }
}
