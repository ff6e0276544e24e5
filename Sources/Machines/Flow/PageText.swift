internal import Substitution

/// The words that a visitor of a page reads first: its title, or what comes first where it has none.
package enum PageText {
  private static let longestPage = 16_384
  private static let longestText = 60
  /// Words that are longer are no words, and may be keys.
  private static let longestWord = 24

  package static func beginning(of page: [UInt8]) -> String {
    var rest = page.prefix(longestPage)
    var text: [UInt8] = []
    // An entity takes up to ten bytes.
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

  /// `script`, `/title`, `!--`
  private static func name(of tag: ArraySlice<UInt8>) -> String {
    if tag.starts(with: "<!--".utf8) { return "!--" }
    let name = tag.dropFirst().prefix(8).prefix { $0 > 0x20 && $0 != UInt8(ascii: ">") }
    return String(decoding: name, as: UTF8.self).lowercased()
  }

  /// What follows the tag, and what it says only to programs.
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
    let read = (try? TextFunction.unescape.applied(to: text)) ?? text
    var words = ""
    for word in String(decoding: read, as: UTF8.self).split(whereSeparator: \.isWhitespace) {
      guard words.count < longestText else { return words + "…" }
      words += (words.isEmpty ? "" : " ") + (word.count > longestWord ? "…" : word)
    }
    return words
  }
}
