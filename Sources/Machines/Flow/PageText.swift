internal import Substitution

/// Makes a short excerpt of a response body for error messages: an HTML page's title, the first words of a page without
/// a title, or the start of a JSON document.
package enum PageText {
  private static let longestPage = 16_384
  private static let longestText = 60
  /// JSON excerpts are longer, because an API's error message often follows a code and other members.
  private static let longestJSON = 120
  /// A longer word is replaced with an ellipsis, because it may be a secret such as an API key.
  private static let longestWord = 24

  package static func beginning(of page: [UInt8]) -> String {
    var rest = page.prefix(longestPage)
    if let first = rest.first(where: { $0 > 0x20 }), "{[".utf8.contains(first) {
      return excerpt(of: Array(rest.prefix(10 * longestJSON)), length: longestJSON)
    }
    var text: [UInt8] = []
    // An HTML entity takes up to ten bytes for one character.
    while !rest.isEmpty, text.count < 10 * longestText {
      let end = rest.firstIndex(of: UInt8(ascii: "<")) ?? rest.endIndex
      text += rest[..<end]
      guard end < rest.endIndex else { break }
      let tag = name(of: rest[end...])
      if tag == "/title", !words(text).isEmpty { break }
      rest = behind(tag, rest[end...])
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
  private static func behind(_ tag: String, _ rest: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    let end =
      switch tag {
      case "!--": "-->"
      case "script", "style", "template", "noscript": "</\(tag)"
      default: ">"
      }
    let length = end.utf8.count
    var place = rest.startIndex + 1
    while place + length <= rest.endIndex {
      if zip(rest[place...], end.utf8).allSatisfy({ $0 | 0x20 == $1 | 0x20 }) {
        return rest[(end.hasPrefix("</") ? place : place + length)...]
      }
      place += 1
    }
    return []
  }

  private static func words(_ text: [UInt8]) -> String {
    excerpt(of: (try? TextFunction.unescape.applied(to: text)) ?? text, length: longestText)
  }

  private static func excerpt(of text: [UInt8], length: Int) -> String {
    var rest = String(decoding: text, as: UTF8.self).split(whereSeparator: \.isWhitespace).joined(separator: " ")[...]
    var excerpt = ""
    while !rest.isEmpty, excerpt.count < length {
      // Neither compact JSON nor Chinese has spaces between its words.
      let word = rest.prefix { $0.isASCII && !" \"{}[],".contains($0) }
      let isErrorCode = word.count <= length && word.contains("_") && word.allSatisfy { $0 == "_" || $0.isLowercase }
      excerpt += word.isEmpty ? rest.prefix(1) : word.count > longestWord && !isErrorCode ? "…" : word
      rest = rest.dropFirst(max(1, word.count))
    }
    return rest.isEmpty ? excerpt : excerpt.dropLast(excerpt.last == " " ? 1 : 0) + "…"
  }
}
