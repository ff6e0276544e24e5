internal import Charsets

/// Finds the charset that an HTML or XML page declares in a `<meta>` tag or an XML declaration. Follows the prescan
/// algorithm of the HTML standard (section 13.2.3.2), which skips tags and comments and parses nothing else.
struct PageCharset {
  /// How many bytes to scan.
  enum Look: Int {
    /// The bytes that browsers prescan before parsing.
    case first = 1_024
    /// Browsers also honor a later `<meta>` when the parser reaches it, and guess from the content if the tag is
    /// malformed (such as `httpequiv` for `http-equiv`). Instead of guessing, this scan accepts a charset in the
    /// `content` of a malformed tag.
    case long = 65_536
  }

  private let bytes: [UInt8]
  private let end: Int
  private let look: Look
  private var place = 0

  private init(_ bytes: [UInt8], _ look: Look) {
    (self.bytes, self.look, end) = (bytes, look, min(bytes.count, look.rawValue))
  }

  /// Returns nil if the page declares no known charset.
  static func find(in body: [UInt8], _ look: Look) -> Charset? {
    // `<?x` in UTF-16.
    if body.starts(with: [0x3c, 0, 0x3f, 0, 0x78, 0]) { return .utf16(isBigEndian: false) }
    if body.starts(with: [0, 0x3c, 0, 0x3f, 0, 0x78]) { return .utf16(isBigEndian: true) }
    var page = PageCharset(body, look)
    guard let charset = page.declared() ?? page.meta() else { return nil }
    // A declaration that was readable as single bytes cannot be in UTF-16, so the standard says to use UTF-8.
    if case .utf16 = charset { return .utf8 }
    return charset
  }

  /// Returns the charset in `<?xml version="1.0" encoding="…"?>` at the start of the page.
  private func declared() -> Charset? {
    guard begins(with: "<?xml"), let close = bytes[..<end].firstIndex(of: UInt8(ascii: ">")) else { return nil }
    return CharsetName.value(of: "encoding", in: bytes[..<close]).flatMap { Charset(label: $0) }
  }

  private mutating func meta() -> Charset? {
    while place < end {
      guard bytes[place] == UInt8(ascii: "<") else {
        place += 1
        continue
      }
      let next = byte(at: place + 1)
      if next == UInt8(ascii: "!"), begins(with: "<!--") {
        place += 2
        skip(behind: "-->")
      } else if begins(with: "<meta"), Self.isBlank(byte(at: place + 5)) || byte(at: place + 5) == UInt8(ascii: "/") {
        place += 6
        if let charset = charsetOfMeta() { return charset }
      } else if Self.isLetter(next) || (next == UInt8(ascii: "/") && Self.isLetter(byte(at: place + 2))) {
        while place < end, !Self.isBlank(bytes[place]), bytes[place] != UInt8(ascii: ">") { place += 1 }
        while attribute() != nil {}
      } else if next == UInt8(ascii: "!") || next == UInt8(ascii: "/") || next == UInt8(ascii: "?") {
        skip(behind: ">")
      } else {
        place += 1
      }
    }
    return nil
  }

  private mutating func charsetOfMeta() -> Charset? {
    var (isPragma, named, inContent): (Bool, Range<Int>?, ArraySlice<UInt8>?) = (false, nil, nil)
    while let (name, value) = attribute() {
      if equal(name, "http-equiv") { isPragma = equal(value, "content-type") }
      if equal(name, "charset"), named == nil { named = value }
      if equal(name, "content"), inContent == nil { inContent = CharsetName.value(of: "charset", in: bytes[value]) }
    }
    // Ignore a tag that extends past the scanned bytes.
    guard place <= end else { return nil }
    let label = named.map { bytes[$0] } ?? (isPragma || look == .long ? inContent : nil)
    return label.flatMap { Charset(label: $0) }
  }

  /// Reads the next attribute of the current tag. At the end of the tag, skips the `>` and returns nil.
  private mutating func attribute() -> (name: Range<Int>, value: Range<Int>)? {
    while Self.isBlank(byte(at: place)) || byte(at: place) == UInt8(ascii: "/") { place += 1 }
    guard place < end, bytes[place] != UInt8(ascii: ">") else {
      place += 1
      return nil
    }
    let start = place
    place += 1
    while place < end, !Self.isBlank(bytes[place]), !Self.endsName(bytes[place]) { place += 1 }
    let name = start..<place
    skipBlanks()
    guard byte(at: place) == UInt8(ascii: "=") else { return (name, place..<place) }
    place += 1
    skipBlanks()
    let quote = byte(at: place)
    let isQuoted = quote == UInt8(ascii: "\"") || quote == UInt8(ascii: "'")
    if isQuoted { place += 1 }
    let valueStart = place
    while place < end, isQuoted ? bytes[place] != quote : !Self.isBlank(bytes[place]) && bytes[place] != 0x3e {
      place += 1
    }
    let value = valueStart..<place
    if isQuoted { place += 1 }
    return (name, value)
  }

  // MARK: Bytes

  /// Returns 0 past the end of the scanned bytes.
  private func byte(at place: Int) -> UInt8 { place < end ? bytes[place] : 0 }

  private mutating func skipBlanks() { while Self.isBlank(byte(at: place)) { place += 1 } }

  private mutating func skip(behind text: StaticString) {
    while place < end, !begins(with: text) { place += 1 }
    place += text.utf8CodeUnitCount
  }

  private func begins(with text: StaticString) -> Bool {
    CharsetName.stands(text, at: place, in: bytes[..<end])
  }

  private func equal(_ range: Range<Int>, _ name: StaticString) -> Bool {
    range.count == name.utf8CodeUnitCount && CharsetName.stands(name, at: range.lowerBound, in: bytes[..<end])
  }

  private static func isBlank(_ byte: UInt8) -> Bool { CharsetName.isBlank(byte) }
  private static func isLetter(_ byte: UInt8) -> Bool { (0x61...0x7a).contains(byte | 0x20) }
  private static func endsName(_ byte: UInt8) -> Bool { byte == 0x3d || byte == 0x2f || byte == 0x3e }
}
