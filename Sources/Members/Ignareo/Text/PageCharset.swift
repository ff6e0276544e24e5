internal import Charsets

/// Finds the charset that an HTML or XML page declares in a `<meta>` tag or an XML declaration. Follows the prescan
/// algorithm of the HTML standard (section 13.2.3.2), which skips tags and comments and parses nothing else.
struct PageCharset {
  /// How many bytes to scan.
  enum ScanLength: Int {
    /// The bytes that browsers prescan before parsing.
    case first = 1_024
    /// Browsers also honor a later `<meta>` when the parser reaches it, and guess from the content if the tag is
    /// malformed (such as `httpequiv` for `http-equiv`). Instead of guessing, this scan accepts a charset in the
    /// `content` of a malformed tag.
    case long = 65_536
  }

  private let bytes: [UInt8]
  private let end: Int
  private let scanLength: ScanLength
  private var position = 0

  private init(_ bytes: [UInt8], _ scanLength: ScanLength) {
    self.bytes = bytes
    self.scanLength = scanLength
    end = min(bytes.count, scanLength.rawValue)
  }

  /// Returns nil if the page declares no known charset.
  static func find(in body: [UInt8], _ scanLength: ScanLength) -> Charset? {
    // `<?x` in UTF-16.
    if body.starts(with: [0x3c, 0, 0x3f, 0, 0x78, 0]) { return .utf16(isBigEndian: false) }
    if body.starts(with: [0, 0x3c, 0, 0x3f, 0, 0x78]) { return .utf16(isBigEndian: true) }
    var page = PageCharset(body, scanLength)
    guard let charset = page.xmlDeclarationCharset() ?? page.firstMetaCharset() else { return nil }
    // A declaration that was readable as single bytes cannot be in UTF-16, so the standard says to use UTF-8.
    if case .utf16 = charset { return .utf8 }
    return charset
  }

  /// Returns the charset in `<?xml version="1.0" encoding="…"?>` at the start of the page.
  private func xmlDeclarationCharset() -> Charset? {
    guard begins(with: "<?xml"), let close = bytes[..<end].firstIndex(of: UInt8(ascii: ">")) else { return nil }
    return CharsetName.value(of: "encoding", in: bytes[..<close]).flatMap { Charset(label: $0) }
  }

  private mutating func firstMetaCharset() -> Charset? {
    while position < end {
      guard bytes[position] == UInt8(ascii: "<") else {
        position += 1
        continue
      }
      let next = byte(at: position + 1)
      if next == UInt8(ascii: "!"), begins(with: "<!--") {
        // Skip only `<!`, because `<!-->` is a complete comment.
        position += 2
        skip(past: "-->")
      } else if begins(with: "<meta"),
        Self.isWhitespace(byte(at: position + 5)) || byte(at: position + 5) == UInt8(ascii: "/")
      {
        position += 6
        if let charset = charsetOfMeta() { return charset }
      } else if Self.isLetter(next) || (next == UInt8(ascii: "/") && Self.isLetter(byte(at: position + 2))) {
        // Skip any other tag with its attributes, whose values may contain `<` or `>`.
        while position < end, !Self.isWhitespace(bytes[position]), bytes[position] != UInt8(ascii: ">") {
          position += 1
        }
        while attribute() != nil {}
      } else if next == UInt8(ascii: "!") || next == UInt8(ascii: "/") || next == UInt8(ascii: "?") {
        skip(past: ">")
      } else {
        position += 1
      }
    }
    return nil
  }

  /// Reads the attributes of the `<meta>` tag at `position`, and returns the charset that they declare, if any.
  private mutating func charsetOfMeta() -> Charset? {
    var hasContentTypePragma: Bool = false
    var charsetAttribute: Range<Int>? = nil
    var inContent: ArraySlice<UInt8>? = nil
    while let (name, value) = attribute() {
      if equal(name, "http-equiv") { hasContentTypePragma = equal(value, "content-type") }
      if equal(name, "charset"), charsetAttribute == nil { charsetAttribute = value }
      if equal(name, "content"), inContent == nil { inContent = CharsetName.value(of: "charset", in: bytes[value]) }
    }
    // Ignore a tag that extends past the scanned bytes.
    guard position <= end else { return nil }
    let label = charsetAttribute.map { bytes[$0] } ?? (hasContentTypePragma || scanLength == .long ? inContent : nil)
    return label.flatMap { Charset(label: $0) }
  }

  /// Reads the next attribute of the current tag. At the end of the tag, skips the `>` and returns nil.
  private mutating func attribute() -> (name: Range<Int>, value: Range<Int>)? {
    while Self.isWhitespace(byte(at: position)) || byte(at: position) == UInt8(ascii: "/") { position += 1 }
    guard position < end, bytes[position] != UInt8(ascii: ">") else {
      position += 1
      return nil
    }
    let start = position
    position += 1
    while position < end, !Self.isWhitespace(bytes[position]), !Self.endsName(bytes[position]) { position += 1 }
    let name = start..<position
    skipWhitespace()
    guard byte(at: position) == UInt8(ascii: "=") else { return (name, position..<position) }
    position += 1
    skipWhitespace()
    let quote = byte(at: position)
    let isQuoted = quote == UInt8(ascii: "\"") || quote == UInt8(ascii: "'")
    if isQuoted { position += 1 }
    let valueStart = position
    // A quoted value ends at its closing quote. An unquoted value ends at whitespace or `>` (0x3e).
    while position < end,
      isQuoted ? bytes[position] != quote : !Self.isWhitespace(bytes[position]) && bytes[position] != 0x3e
    {
      position += 1
    }
    let value = valueStart..<position
    if isQuoted { position += 1 }
    return (name, value)
  }

  // MARK: Bytes

  /// Returns 0 past the end of the scanned bytes.
  private func byte(at index: Int) -> UInt8 { index < end ? bytes[index] : 0 }

  private mutating func skipWhitespace() { while Self.isWhitespace(byte(at: position)) { position += 1 } }

  private mutating func skip(past text: StaticString) {
    while position < end, !begins(with: text) { position += 1 }
    position += text.utf8CodeUnitCount
  }

  private func begins(with text: StaticString) -> Bool {
    CharsetName.matches(text, at: position, in: bytes[..<end])
  }

  private func equal(_ range: Range<Int>, _ name: StaticString) -> Bool {
    range.count == name.utf8CodeUnitCount && CharsetName.matches(name, at: range.lowerBound, in: bytes[..<end])
  }

  private static func isWhitespace(_ byte: UInt8) -> Bool { CharsetName.isWhitespace(byte) }
  private static func isLetter(_ byte: UInt8) -> Bool { (0x61...0x7a).contains(byte | 0x20) }
  /// Whether the byte is `=`, `/` or `>`.
  private static func endsName(_ byte: UInt8) -> Bool { byte == 0x3d || byte == 0x2f || byte == 0x3e }
}
