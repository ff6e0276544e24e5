internal import Substitution

/// Makes a short excerpt of a response body for error messages: an HTML page's title, the first words of a page without
/// a title, or the start of a JSON document.
package enum PageText {
  private static let maxScannedBytes = 16_384
  private static let maxTextLength = 60
  /// JSON excerpts are longer, because an API's error message often follows a code and other members.
  private static let maxJSONLength = 120
  /// A longer word is replaced with an ellipsis, because it may be a secret such as an API key.
  private static let maxWordLength = 24

  package static func excerpt(of page: [UInt8]) -> String {
    var remaining = page.prefix(maxScannedBytes)
    // The body counts as JSON if its first byte after any whitespace opens an object or an array.
    if let first = remaining.first(where: { $0 > 0x20 }), "{[".utf8.contains(first) {
      return excerpt(of: Array(remaining.prefix(10 * maxJSONLength)), length: maxJSONLength)
    }
    var text: [UInt8] = []
    // An HTML entity takes up to ten bytes for one character.
    while !remaining.isEmpty, text.count < 10 * maxTextLength {
      let end = remaining.firstIndex(of: UInt8(ascii: "<")) ?? remaining.endIndex
      text += remaining[..<end]
      guard end < remaining.endIndex else { break }
      let tag = name(of: remaining[end...])
      if tag == "/title", !words(text).isEmpty { break }
      remaining = skipTag(tag, remaining[end...])
      text.append(UInt8(ascii: " "))
    }
    return words(text)
  }

  /// Returns the name of the tag at the start of the slice, such as `script`, `/title` or `!--`.
  private static func name(of tag: ArraySlice<UInt8>) -> String {
    if tag.starts(with: "<!--".utf8) { return "!--" }
    let name = tag.dropFirst().prefix(8).prefix { $0 > 0x20 && $0 != UInt8(ascii: ">") }
    return String(decoding: name, as: UTF8.self).lowercased()
  }

  /// Returns the bytes after the tag. Also skips the content of comments and of invisible elements such as `script`.
  private static func skipTag(_ tag: String, _ remaining: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    let terminator =
      switch tag {
      case "!--": "-->"
      case "script", "style", "template", "noscript": "</\(tag)"
      default: ">"
      }
    let length = terminator.utf8.count
    var index = remaining.startIndex + 1
    while index + length <= remaining.endIndex {
      // `| 0x20` makes the comparison ignore the case of ASCII characters.
      if zip(remaining[index...], terminator.utf8).allSatisfy({ $0 | 0x20 == $1 | 0x20 }) {
        // Stop before a closing tag, which the caller skips next, but after any other terminator.
        return remaining[(terminator.hasPrefix("</") ? index : index + length)...]
      }
      index += 1
    }
    return []
  }

  /// Returns an excerpt of HTML text, with its entities decoded.
  private static func words(_ text: [UInt8]) -> String {
    excerpt(of: (try? TextFunction.unescape.applied(to: text)) ?? text, length: maxTextLength)
  }

  /// Collapses whitespace, hides long words, and truncates the text after about `length` characters.
  private static func excerpt(of text: [UInt8], length: Int) -> String {
    var remaining = String(decoding: text, as: UTF8.self).split(whereSeparator: \.isWhitespace).joined(separator: " ")[
      ...]
    var excerpt = ""
    while !remaining.isEmpty, excerpt.count < length {
      // A word is a run of ASCII characters up to a space or JSON punctuation. Splitting at spaces alone would turn
      // compact JSON or Chinese text into one long word, which would then be hidden.
      let word = remaining.prefix { $0.isASCII && !" \"{}[],".contains($0) }
      // A code such as `rate_limit_exceeded_for_user` is shown even if it is long.
      let isErrorCode = word.count <= length && word.contains("_") && word.allSatisfy { $0 == "_" || $0.isLowercase }
      // An empty `word` means that the next character is a separator or not ASCII, and it is copied unchanged. A word
      // that is too long becomes an ellipsis, unless it is an error code. Any other word is copied.
      excerpt += word.isEmpty ? remaining.prefix(1) : word.count > maxWordLength && !isErrorCode ? "…" : word
      remaining = remaining.dropFirst(max(1, word.count))
    }
    return remaining.isEmpty ? excerpt : excerpt.dropLast(excerpt.last == " " ? 1 : 0) + "…"
  }
}
