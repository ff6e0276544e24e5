/// Parsers for the raw bytes of an HTML attribute's value.
extension UnsafeBufferPointer<UInt8> {
  /// The value as a URL string, with character references decoded and surrounding whitespace removed.
  var urlText: String {
    let start = skipSpaces(from: 0)
    var end = count
    while end > start, self[end - 1].isSpace { end -= 1 }
    return TextDecoder.attribute.string(part(start..<end))
  }

  /// The URLs in a `srcset` value (HTML Standard, "parse a srcset attribute"). A URL ends at whitespace, so it may
  /// contain commas. Only trailing commas are removed.
  var sourceSetURLs: [String] {
    var urls: [String] = []
    var index = 0
    while let start = self[index...].firstIndex(where: { !$0.isSpace && !("," ~= $0) }) {
      index = self[start...].firstIndex(where: \.isSpace) ?? count
      var end = index
      while has(",", at: end - 1) { end -= 1 }
      urls.append(part(start..<end).urlText)
      // Unless the URL ended with a comma, descriptors such as `2x` may follow it. They are skipped up to the next
      // comma.
      if end == index { index = find(",", from: index) }
    }
    return urls
  }
}

extension Tokenizer {
  /// Returns whether `word` is one of the whitespace- or comma-separated tokens in the attribute `name` of the most
  /// recently read start tag.
  func hasToken(_ word: StaticString, in name: StaticString) -> Bool {
    guard let value = attribute(name) else { return false }
    var start = 0
    var followsKey = false
    for end in 0...value.count where end == value.count || value[end].isSpace || value.has(",", at: end) {
      if !followsKey, value.part(start..<end).equals(word) { return true }
      // A token that follows `key:` is that key's value and must not match. For example, the robots directive
      // `max-image-preview: none` must not be taken for the directive `none`.
      if end > start { followsKey = value.has(":", at: end - 1) }
      start = end + 1
    }
    return false
  }
}
