/// Trims the whitespace that often surrounds a URL copied from a web page, a spreadsheet or an email.
enum URLWhitespace {
  static func trimmed(_ input: [UInt8]) -> ArraySlice<UInt8> {
    var text = input[...]
    while let count = leadingWhitespaceLength(text) { text = text.dropFirst(count) }
    while let count = trailingWhitespaceLength(text) { text = text.dropLast(count) }
    return text
  }

  /// Returns the length in bytes of the whitespace character at the start of `text`, or nil if there is none.
  private static func leadingWhitespaceLength(_ text: ArraySlice<UInt8>) -> Int? {
    guard let first = text.first else { return nil }
    if isASCIIWhitespace(first) { return 1 }
    return first < 0x80 ? nil : unicodeWhitespace.first { text.starts(with: $0) }?.count
  }

  /// Returns the length in bytes of the whitespace character at the end of `text`, or nil if there is none.
  private static func trailingWhitespaceLength(_ text: ArraySlice<UInt8>) -> Int? {
    guard let last = text.last else { return nil }
    if isASCIIWhitespace(last) { return 1 }
    return last < 0x80 ? nil : unicodeWhitespace.first { text.suffix($0.count).elementsEqual($0) }?.count
  }

  /// Returns whether the byte is a space or one of the five control characters from tab (9) to carriage return (13).
  private static func isASCIIWhitespace(_ byte: UInt8) -> Bool { byte == Octet.space || byte &- Octet.tab < 5 }

  /// The non-ASCII whitespace to trim, in UTF-8: no-break and zero-width spaces, the byte order mark, the line and
  /// paragraph separators, and the ideographic space.
  private static let unicodeWhitespace = [
    "\u{a0}", "\u{200b}", "\u{2060}", "\u{feff}", "\u{2028}", "\u{2029}", "\u{202f}", "\u{3000}",
  ]
  .map { Array($0.utf8) }
}
