/// A streaming pull parser for the UTF-8 XML of spreadsheet workbooks, sitemaps and feeds.
///
/// It checks that start and end tags match. A DTD is rejected or skipped, so neither entity expansion nor external
/// entities (XXE) are possible.
package struct XMLScanner: Sendable {
  package enum Event: Equatable, Sendable {
    /// A start tag. An empty-element tag produces both `start` and `end`.
    case start(XMLTag)
    case end(XMLTag)
    /// Decoded character data, or a CDATA section. One element can produce several of these events.
    case text([UInt8])
  }

  /// The maximum size in bytes of one token: a tag, run of text, CDATA section, comment, processing instruction or DTD.
  static let maxTokenBytes = 1 << 20
  private static let depthLimit = 64

  private var buffer: [UInt8] = []
  private var offset = 0
  private var openTags: [XMLTag] = []
  /// Whether the last event was the `start` of an empty-element tag such as `<a/>`, so its `end` comes next.
  private var closesEmptyElement = false
  private var hasRoot = false
  private let skipsDoctype: Bool
  private let decode: (@Sendable (ArraySlice<UInt8>) -> [UInt8])?
  /// The byte range of the last token read, in the internal buffer. `append` discards consumed bytes from the buffer,
  /// so this is a range of the input only if the whole input was appended at once.
  package private(set) var tokenRange = 0..<0

  /// Creates a scanner without input.
  ///
  /// - Parameters:
  ///   - skipsDoctype: Whether to skip a DTD instead of rejecting it. References to the entities that it declares are
  ///     left unexpanded.
  ///   - decode: A function that resolves the references in character data, replacing the standard XML rules.
  package init(skipsDoctype: Bool = false, decode: (@Sendable (ArraySlice<UInt8>) -> [UInt8])? = nil) {
    self.skipsDoctype = skipsDoctype
    self.decode = decode
  }

  /// The number of open elements, including one that has just started and excluding one that has just ended.
  package var depth: Int { openTags.count }

  /// Appends more input. Call this only after `next` has returned nil.
  package mutating func append(_ bytes: [UInt8]) {
    buffer = buffer[offset...] + bytes
    offset = 0
  }

  /// Throws unless the root element has been opened and closed. Call this at the end of the input.
  package func end() throws(XMLError) {
    guard hasRoot, openTags.isEmpty else { throw .malformed("it ends before its root element is closed") }
  }

  /// Returns the next event, or nil if more input is needed.
  package mutating func next() throws(XMLError) -> Event? {
    if closesEmptyElement {
      closesEmptyElement = false
      return .end(openTags.removeLast())
    }
    while offset < buffer.count {
      let end = try tokenEnd()
      guard (end ?? buffer.count) - offset <= Self.maxTokenBytes else {
        throw .malformed("a tag or text exceeds the limit of \(Self.maxTokenBytes >> 20) MiB")
      }
      guard let end else { return nil }
      tokenRange = offset..<end
      offset = end
      if let event = try event(buffer[tokenRange]) { return event }
    }
    return nil
  }

  private static let cdata = Array("<![CDATA[".utf8)
  private static let comment = Array("<!--".utf8)
  private static let instruction = Array("<?".utf8)

  /// Returns the offset after the token at `offset`, or nil if the token is incomplete.
  private func tokenEnd() throws(XMLError) -> Int? {
    let rest = buffer[offset...]
    guard rest.first == UInt8(ascii: "<") else { return rest.firstIndex(of: UInt8(ascii: "<")) }
    guard rest.count > 1 else { return nil }
    switch buffer[offset + 1] {
    case UInt8(ascii: "?"): return end(of: "?>", from: offset + 2)
    case UInt8(ascii: "!"):
      if rest.starts(with: Self.comment) {
        return end(of: "-->", from: offset + Self.comment.count)
      }
      if rest.starts(with: Self.cdata) {
        return end(of: "]]>", from: offset + Self.cdata.count)
      }
      guard rest.count >= Self.cdata.count else { return nil }
      guard skipsDoctype else {
        throw XMLError(message: "the document has a DTD (<!DOCTYPE>), which is not supported")
      }
      guard !hasRoot else { throw .malformed("a declaration follows the start of the root element") }
      return doctypeEnd()
    default:
      var quote: UInt8?
      for index in rest.indices {
        let byte = buffer[index]
        if quote != nil {
          if byte == quote { quote = nil }
        } else if byte == UInt8(ascii: ">") {
          return index + 1
        } else if byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "'") {
          quote = byte
        }
      }
      return nil
    }
  }

  /// Returns the offset after the `DOCTYPE` at `offset`, or nil if it is incomplete. Declarations nest inside it, and
  /// their literals, comments and processing instructions can contain unbalanced angle brackets.
  private func doctypeEnd() -> Int? {
    var depth = 0
    var next: Int? = offset
    while let index = next, index < buffer.count {
      next = index + 1
      switch buffer[index] {
      case UInt8(ascii: "\""): next = end(of: "\"", from: index + 1)
      case UInt8(ascii: "'"): next = end(of: "'", from: index + 1)
      case UInt8(ascii: "<") where buffer[index...].starts(with: Self.comment):
        next = end(of: "-->", from: index + Self.comment.count)
      case UInt8(ascii: "<") where buffer[index...].starts(with: Self.instruction):
        next = end(of: "?>", from: index + Self.instruction.count)
      case UInt8(ascii: "<"): depth += 1
      case UInt8(ascii: ">"):
        depth -= 1
        if depth == 0 { return next }
      default: break
      }
    }
    return nil
  }

  /// Returns the offset after the first `delimiter` at or after `start`, or nil if there is none. The search is written
  /// out because the generic `firstRange(of:)` is many times slower.
  private func end(of delimiter: StaticString, from start: Int) -> Int? {
    delimiter.withUTF8Buffer { bytes in
      let first = buffer.indices.dropFirst(start).first { buffer[$0] == bytes[0] && buffer[$0...].starts(with: bytes) }
      return first.map { $0 + bytes.count }
    }
  }

  /// Returns the event for a complete token, and updates `openTags`. Returns nil for a comment, processing instruction
  /// or DTD, and for text outside the root element.
  private mutating func event(_ token: ArraySlice<UInt8>) throws(XMLError) -> Event? {
    guard token.first == UInt8(ascii: "<") else {
      guard !openTags.isEmpty else { return nil }
      guard let decode else { return .text(try XMLText.decoded(token)) }
      return .text(decode(token))
    }
    let inside = token.dropFirst().dropLast()
    switch inside.first {
    case UInt8(ascii: "?"): return nil
    case UInt8(ascii: "!"):
      guard token.starts(with: Self.cdata), !openTags.isEmpty else { return nil }
      return .text(Array(token.dropFirst(Self.cdata.count).dropLast(3)))
    case UInt8(ascii: "/"):
      let name = XMLTag(inside.dropFirst()).name
      guard let tag = openTags.popLast(), tag.name == name else {
        throw .malformed("the end tag \(XMLError.quoted(name)) matches no start tag")
      }
      return .end(tag)
    default:
      closesEmptyElement = inside.last == UInt8(ascii: "/")
      let tag = XMLTag(closesEmptyElement ? inside.dropLast() : inside)
      guard !tag.name.isEmpty else { throw .malformed("a tag has no name") }
      guard !hasRoot || !openTags.isEmpty else { throw .malformed("it has several root elements") }
      guard openTags.count < Self.depthLimit else {
        throw .malformed("elements are nested more than \(Self.depthLimit) deep")
      }
      hasRoot = true
      openTags.append(tag)
      return .start(tag)
    }
  }
}
