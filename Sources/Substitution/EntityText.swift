/// Text as HTML writes it: `&amp;`, `&eacute;`, `&#8364;`, `&#x20AC;`.
enum EntityText {
  /// Each entity read once: `&amp;lt;` gives `&lt;`. What is none stays as it is.
  static func unescaped(_ text: [UInt8]) -> [UInt8] {
    var result: [UInt8] = []
    var rest = text[...]
    while let start = rest.firstIndex(of: UInt8(ascii: "&")) {
      result += rest[..<start]
      if let (scalar, end) = entity(in: text, after: start) {
        result += UTF8.encode(scalar).map(Array.init) ?? []
        rest = rest[end...]
      } else {
        result.append(text[start])
        rest = rest[(start + 1)...]
      }
    }
    return result + rest
  }

  private static func entity(in text: [UInt8], after start: Int) -> (Unicode.Scalar, end: Int)? {
    if start + 1 < text.count, text[start + 1] == UInt8(ascii: "#") { return number(in: text, from: start + 2) }
    var end = start + 1
    while end < text.count, end - start <= HTMLEntities.longestName, isLetterOrDigit(text[end]) { end += 1 }
    guard let scalar = HTMLEntities.scalar(named: text[(start + 1)..<end]) else { return nil }
    if end < text.count, text[end] == UInt8(ascii: ";") { return (scalar, end + 1) }
    // Old pages leave the semicolon out. `&copy=2` is no such case but a parameter in a link, as browsers see it too.
    let goesOn = end < text.count && (isLetterOrDigit(text[end]) || text[end] == UInt8(ascii: "="))
    return HTMLEntities.needsNoSemicolon(scalar) && !goesOn ? (scalar, end) : nil
  }

  private static func number(in text: [UInt8], from start: Int) -> (Unicode.Scalar, end: Int)? {
    let isHex = start < text.count && text[start] | 0x20 == UInt8(ascii: "x")
    let first = isHex ? start + 1 : start
    var end = first
    var value: UInt32 = 0
    while end < text.count, let digit = digit(text[end], isHex) {
      value = min(value * (isHex ? 16 : 10) + digit, 0x11_0000)
      end += 1
    }
    guard end > first else { return nil }
    if end < text.count, text[end] == UInt8(ascii: ";") { end += 1 }
    return (HTMLEntities.scalar(numbered: value), end)
  }

  private static func digit(_ byte: UInt8, _ isHex: Bool) -> UInt32? {
    if byte &- 0x30 < 10 { return UInt32(byte - 0x30) }
    return isHex && (byte | 0x20) &- 0x61 < 6 ? UInt32((byte | 0x20) - 0x61 + 10) : nil
  }

  private static func isLetterOrDigit(_ byte: UInt8) -> Bool { (byte | 0x20) &- 0x61 < 26 || byte &- 0x30 < 10 }
}
