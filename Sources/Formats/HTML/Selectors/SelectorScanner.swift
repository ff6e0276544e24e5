/// Reads the tokens of a CSS selector for `SelectorParser`, as defined by CSS Syntax Level 3.
struct SelectorScanner {
  private let bytes: [UInt8]
  private(set) var offset = 0

  init(_ text: String) { bytes = Array(text.utf8) }

  var count: Int { bytes.count }

  /// The next byte, or nil at the end. It is a `Unicode.Scalar` only for comparison with ASCII literals; UTF-8 is not
  /// decoded.
  var next: Unicode.Scalar? { peek(0) }

  func peek(_ distance: Int) -> Unicode.Scalar? {
    offset + distance < bytes.count ? Unicode.Scalar(bytes[offset + distance]) : nil
  }

  mutating func skip(_ character: Unicode.Scalar) -> Bool {
    guard next == character else { return false }
    offset += 1
    return true
  }

  mutating func expect(_ character: Unicode.Scalar) throws(SelectorError) {
    skipWhitespace()
    guard skip(character) else { throw expected("'\(character)'") }
  }

  /// Skips whitespace and comments.
  ///
  /// - Returns: whether any whitespace was skipped. Comments do not count, because only whitespace is a descendant
  ///   combinator.
  @discardableResult
  mutating func skipWhitespace() -> Bool {
    var found = false
    while offset < bytes.count {
      if bytes[offset].isSpace {
        found = true
        offset += 1
      } else if next == "/", peek(1) == "*" {
        offset += 2
        while next != nil, !(next == "*" && peek(1) == "/") { offset += 1 }
        offset = min(offset + 2, bytes.count)
      } else {
        break
      }
    }
    return found
  }

  mutating func identifier() -> [UInt8]? {
    guard let first = peek(next == "-" ? 1 : 0), !("0"..."9").contains(first) else { return nil }
    let start = offset
    let name = word()
    if name.isEmpty || offset == start + 1 && bytes[start] == UInt8(ascii: "-") {
      offset = start
      return nil
    }
    return name
  }

  /// Reads an identifier and returns it in lowercase.
  mutating func keyword() -> String? { identifier().map { String(decoding: $0.map(\.lowercased), as: UTF8.self) } }

  /// Reads identifier characters, allowing a leading digit.
  mutating func word() -> [UInt8] {
    var name: [UInt8] = []
    while let character = next {
      switch character {
      case "a"..."z", "A"..."Z", "0"..."9", "-", "_", "\u{80}"...:
        name.append(bytes[offset])
        offset += 1
      case "\\" where peek(1) != nil && peek(1) != "\n": appendEscape(to: &name)
      default: return name
      }
    }
    return name
  }

  mutating func string() throws(SelectorError) -> [UInt8]? {
    guard let quote = next, quote == "\"" || quote == "'" else { return nil }
    let start = offset
    var value: [UInt8] = []
    offset += 1
    while !skip(quote) {
      guard let character = next, character != "\n", peek(1) != nil else {
        throw error("unterminated string; add the closing \(quote)", at: start)
      }
      if character != "\\" {
        value.append(bytes[offset])
        offset += 1
      } else if peek(1) == "\n" {
        offset += 2
      } else {
        appendEscape(to: &value)
      }
    }
    return value
  }

  /// Reads up to the next `)`, and trims trailing whitespace.
  mutating func unquotedArgument() -> [UInt8] {
    var text = bytes[offset...].prefix { $0 != UInt8(ascii: ")") }
    offset += text.count
    while text.last?.isSpace == true { text.removeLast() }
    return Array(text)
  }

  /// Reads an unsigned integer, or returns nil if no digit follows. To prevent overflow, the value is capped at 2^40,
  /// which exceeds any position that `:nth-child()` could match.
  mutating func integer() -> Int? {
    var number: Int?
    while let digit = next, ("0"..."9").contains(digit) {
      number = min((number ?? 0) * 10 + Int(digit.value - 0x30), 1 << 40)
      offset += 1
    }
    return number
  }

  private mutating func appendEscape(to text: inout [UInt8]) {
    offset += 1
    let start = offset
    var code: UInt32 = 0
    while offset < start + 6, let digit = next.flatMap({ UInt32(String($0), radix: 16) }) {
      code = code * 16 + digit
      offset += 1
    }
    guard offset > start else {
      text.append(bytes[offset])
      offset += 1
      return
    }
    if offset < bytes.count, bytes[offset].isSpace { offset += next == "\r" && peek(1) == "\n" ? 2 : 1 }
    text += String((code == 0 ? nil : Unicode.Scalar(code)) ?? "\u{fffd}").utf8
  }

  func expected(_ what: String) -> SelectorError {
    let found = String(decoding: bytes[offset...].prefix(4), as: UTF8.self).unicodeScalars.first
    return error("expected \(what), found \(found.map { "'\($0 < " " ? " " : $0)'" } ?? "the end")")
  }

  func error(_ problem: String, at start: Int? = nil) -> SelectorError {
    // The position is in characters, so UTF-8 continuation bytes are not counted.
    let position = bytes[..<(start ?? offset)].count { $0 & 0xc0 != 0x80 } + 1
    return SelectorError(message: "at character \(position): \(problem)")
  }
}
