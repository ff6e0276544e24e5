/// Escapes control characters in untrusted text before it is shown on a terminal, to prevent escape sequence injection.
package enum TerminalEscaping {
  /// Returns the UTF-8 text with each terminal control character (`Unicode.Scalar.isTerminalControl`) replaced by its
  /// JSON escape (`\uXXXX`). Line breaks (LF or CRLF) and tabs are kept, because this program's own output formats use
  /// them. Invalid UTF-8 becomes U+FFFD.
  package static func escape(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    // Fast path: text that has only printable ASCII and line feeds needs no escaping.
    guard bytes.contains(where: { $0 < 0x20 && $0 != 0x0a || $0 >= 0x7f }) else { return bytes }
    var result: [UInt8] = []
    result.reserveCapacity(bytes.count)
    let text = String(decoding: bytes, as: UTF8.self).unicodeScalars
    var index = text.startIndex
    while index < text.endIndex {
      let scalar = text[index]
      index = text.index(after: index)
      // A carriage return without a following line feed is not a line break and must be escaped. The text after it
      // would otherwise overwrite the start of the line.
      let isLineBreak = scalar == "\n" || scalar == "\r" && index < text.endIndex && text[index] == "\n"
      if isLineBreak || scalar == "\t" || !scalar.isTerminalControl {
        result += UTF8.encode(scalar)!
      } else {
        let digits = String(scalar.value, radix: 16)
        result += "\\u\(String(repeating: "0", count: 4 - digits.count))\(digits)".utf8
      }
    }
    return result[...]
  }
}
