/// Splits one Bash command into words, and refuses what only a shell could evaluate.
///
/// Words are bytes, because `$'\xff'` need not be UTF-8.
package struct BashWords {
  private static let escapes: [Unicode.Scalar: UInt8] = [
    "a": 7, "b": 8, "e": 27, "f": 12, "n": 10, "r": 13, "t": 9, "v": 11, "\\": 92, "'": 39, "\"": 34, "?": 63,
  ]

  private var remaining: ArraySlice<UInt8>
  private var word: [UInt8] = []

  package static func split(_ command: [UInt8]) throws(CurlError) -> [[UInt8]] {
    var reader = BashWords(remaining: command[...])
    var words = [[UInt8]]()
    _ = reader.skip("\u{feff}")
    while reader.skipToWord() { words.append(try reader.readWord()) }
    return words
  }

  private mutating func next() -> Unicode.Scalar? { remaining.popFirst().map { Unicode.Scalar($0) } }
  private mutating func append(_ byte: Unicode.Scalar) { word.append(UInt8(truncatingIfNeeded: byte.value)) }
  private mutating func skipContinuation() -> Bool { skip("\\\n") || skip("\\\r\n") }

  private mutating func skip(_ text: String) -> Bool {
    guard remaining.starts(with: text.utf8) else { return false }
    remaining.removeFirst(text.utf8.count)
    return true
  }

  /// Skips whitespace, comments and line continuations. Returns false at the end of the command.
  private mutating func skipToWord() -> Bool {
    while true {
      remaining = remaining.drop { $0 <= 0x20 }
      if skip("#") {
        remaining = remaining.drop { $0 != 0x0a }
      } else if !skipContinuation() {
        return !remaining.isEmpty
      }
    }
  }

  private mutating func readWord() throws(CurlError) -> [UInt8] {
    guard !skip("^") else { throw CurlError("is quoted for cmd.exe; choose Copy as cURL (bash) or (POSIX)") }
    while true {
      if skipContinuation() { continue }
      guard let byte = next(), byte > " " else { return exchange(&word, with: []) }
      switch byte {
      case "\\": append(next() ?? byte)
      case "'": while let byte = try next(before: "'") { append(byte) }
      case "\"": try readDoubleQuoted()
      case "$" where skip("'"): while let byte = try next(before: "'") { byte == "\\" ? readEscape() : append(byte) }
      case ";", "|", "&", "<", ">":
        throw CurlError("has '\(byte)' outside quotes, but no shell runs; pass one curl command, and quote its URL")
      default: try appendUnexpanded(byte)
      }
    }
  }

  /// Nil at the closing quote.
  private mutating func next(before quote: Unicode.Scalar) throws(CurlError) -> Unicode.Scalar? {
    guard let byte = next() else {
      throw CurlError("has a \(quote) that is never closed; paste the command into a file, and pass @FILE")
    }
    return byte == quote ? nil : byte
  }

  private mutating func readDoubleQuoted() throws(CurlError) {
    while true {
      if skipContinuation() { continue }
      guard let byte = try next(before: "\"") else { return }
      if byte == "\\", let escaped = remaining.first, "$`\"\\".utf8.contains(escaped) {
        word.append(remaining.removeFirst())
      } else {
        try appendUnexpanded(byte)
      }
    }
  }

  private mutating func appendUnexpanded(_ byte: Unicode.Scalar) throws(CurlError) {
    // The arithmetic tests for an ASCII letter of either case. A `$` right after `{{` belongs to a placeholder, such as
    // `{{$secret.NAME}}`.
    let beginsName = remaining.first.map { ($0 | 0x20) &- 0x61 < 26 || "_{(".utf8.contains($0) } ?? false
    guard byte != "`", byte != "$" || !beginsName || word.suffix(2).elementsEqual("{{".utf8) else {
      throw CurlError(
        "has a \(byte) expansion, but no shell runs; write {{$secret.NAME}} with --secret NAME, or use single quotes")
    }
    append(byte)
  }

  /// Reads the escape sequence that follows a backslash in `$'…'`.
  private mutating func readEscape() {
    if let first = remaining.first, let byte = Self.escapes[Unicode.Scalar(first)] {
      remaining.removeFirst()
      word.append(byte)
    } else if let byte = number(after: "x", digits: 2) ?? number(after: "", digits: 3, radix: 8) {
      word.append(UInt8(truncatingIfNeeded: byte))
    } else if var code = number(after: "u", digits: 4) ?? number(after: "U", digits: 8) {
      // Browsers escape UTF-16 code units, so combine a surrogate pair.
      if (0xd800..<0xdc00).contains(code), let low = number(after: "\\u", digits: 4) {
        code = 0x10000 + (code & 0x3ff) << 10 + low & 0x3ff
      }
      word += String(Unicode.Scalar(code) ?? "\u{fffd}").utf8
    } else {
      append("\\")
    }
  }

  /// Consumes `prefix` and a number of up to `digits` digits. Returns nil, and consumes nothing, if they are not there.
  private mutating func number(after prefix: String, digits: Int, radix: Int = 16) -> UInt32? {
    guard remaining.starts(with: prefix.utf8) else { return nil }
    let text = remaining.dropFirst(prefix.utf8.count).prefix(digits).prefix {
      Character(Unicode.Scalar($0)).hexDigitValue ?? radix < radix
    }
    guard let number = UInt32(String(decoding: text, as: UTF8.self), radix: radix) else { return nil }
    remaining = remaining[text.endIndex...]
    return number
  }
}
