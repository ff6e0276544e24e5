/// The tokenizer of the HTML Standard, which both the tree builder and `TagScanner` read from. It does not report parse
/// errors. Tokens are byte ranges of the source, which `TextDecoder` decodes on demand.
///
/// The code uses two shorthands: `"<" ~= byte` compares a byte with a character, and `source.find` returns the index of
/// the next of up to three characters, or `source.count` if there is none.
struct Tokenizer {
  enum Token {
    case text(Range<Int>)
    /// The content of an element such as `script` or `title`, or of a CDATA section. `hasReferences` is whether
    /// character references in it must be decoded.
    case rawText(Range<Int>, hasReferences: Bool)
    /// A start tag. Its attributes are in `attributes` until the next token is read.
    case startTag(name: Range<Int>, isSelfClosing: Bool)
    case endTag(name: Range<Int>)
    case comment(Range<Int>)
    /// The text after `<!DOCTYPE`, including the `>` if there is one.
    case doctype(Range<Int>)
    case end
  }

  /// The standard's states for reading an element's content:
  /// - `data`: ordinary markup.
  /// - `rcdata`: text with character references, as in `title`.
  /// - `rawText`: text without character references, as in `style`.
  /// - `script`: the text of a `script`.
  /// - `plainText`: all remaining input, as text.
  enum State { case data, rcdata, rawText, script, plainText }

  struct Attribute {
    let name: Range<Int>
    let value: Range<Int>
  }

  /// The input. The caller owns the memory, and must keep it valid while the tokenizer is in use.
  let source: Bytes
  /// The tokenizer state. The caller sets it after a start tag, to select how that element's content is read.
  var state = State.data
  /// Whether CDATA sections are recognized, as they are in SVG, MathML and XHTML.
  var allowsCDATA = false
  /// The attributes of the last tag, in source order and including duplicates.
  private(set) var attributes: [Attribute] = []
  private(set) var position: Int
  /// The range of the last start tag's name. Only an end tag with this name ends raw text.
  private var lastStartTag = 0..<0

  init(_ source: Bytes) {
    self.source = source
    position = source.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0
  }

  mutating func next() -> Token {
    while position < source.count {
      if state != .data { return rawText() }
      let start = position
      position = markupStart(from: start)
      if position > start { return .text(start..<position) }
      if let token = markup() { return token }
    }
    return .end
  }

  /// Skips text, end tags and unwanted start tags without creating tokens or attributes for them. Skipping stops before
  /// a wanted start tag, and before any `<` that does not begin a tag, such as that of a comment. `next` continues
  /// there.
  ///
  /// - Parameter isWanted: Called with the name of each start tag. Returns true to stop before that tag.
  @inline(__always)
  mutating func skipTags(unless isWanted: (Bytes) -> Bool) {
    guard state == .data else { return }
    let source = source
    var tagStart = position
    defer { position = min(tagStart, source.count) }
    while true {
      if !source.has("<", at: tagStart) { tagStart = source.find("<", from: tagStart) }
      guard tagStart &+ 2 < source.count else { return }
      let isEndTag = "/" ~= source[tagStart &+ 1]
      let start = tagStart &+ (isEndTag ? 2 : 1)
      guard source[start].isLetter else { return }
      if isEndTag, case let close = source.find(">", "=", "=", from: start), source.has(">", at: close) {
        tagStart = close &+ 1
        continue
      }
      let index = Self.endOfName(from: start, in: source)
      if !isEndTag, isWanted(source.part(start..<index)) { return }
      tagStart = Self.endOfAttributes(from: index, in: source) &+ 1
    }
  }

  /// Returns the index of the `>` that ends a tag. A `>` inside a quoted attribute value does not end the tag, so the
  /// search stops at each `=` to skip the value that follows.
  @inline(__always)
  private static func endOfAttributes(from start: Int, in source: Bytes) -> Int {
    var index = start
    while index < source.count, !(">" ~= source[index]) {
      let stop = source.find(">", "=", "=", from: index)
      guard source.has("=", at: stop) else { return stop }
      // The common form `name="value"` is skipped directly. Any other form is parsed in full by the loop below.
      if stop > index, !source[stop &- 1].endsTagName, source.has("\"", at: stop &+ 1) {
        index = source.find("\"", from: stop &+ 2) &+ 1
        continue
      }
      while index <= stop {
        index = source[index].endsTagName ? index &+ 1 : attribute(from: index, in: source).end
      }
    }
    return index
  }

  /// Returns the undecoded value of the first entry of `attributes` that is named `name`, which must be lowercase.
  @inline(__always)
  func attribute(_ name: StaticString) -> Bytes? {
    for attribute in attributes where source.part(attribute.name).equals(name) { return source.part(attribute.value) }
    return nil
  }

  /// Returns the index of the next `<` that begins a tag, comment or declaration, or `source.count` if there is none.
  private func markupStart(from start: Int) -> Int {
    var index = source.has("<", at: start) ? start : source.find("<", from: start)
    while index + 1 < source.count {
      switch source[index + 1] {
      case "!", "?": return index
      case "/": return index + 2 < source.count ? index : source.count
      case let byte where byte.isLetter: return index
      default: index = source.find("<", from: index + 1)
      }
    }
    return source.count
  }

  /// Reads the markup at `position`. Returns nil for `</>` and for an unterminated tag, which produce no token.
  private mutating func markup() -> Token? {
    let start = position
    switch source[start + 1] {
    case "!":
      if source.has(word: "--", at: start + 2) { return comment(from: start + 4) }
      if source.has(word: "doctype", at: start + 2) {
        position = min(source.find(">", from: start) + 1, source.count)
        return .doctype(start + 9..<position)
      }
      if allowsCDATA, source[start...].starts(with: "<![CDATA[".utf8) { return cdata(from: start + 9) }
      return bogusComment(from: start + 2)
    case "?": return bogusComment(from: start + 1)
    case "/":
      if source[start + 2].isLetter { return tag(from: start + 2).map { .endTag(name: $0.name) } }
      guard source.has(">", at: start + 2) else { return bogusComment(from: start + 2) }
      position += 3
      return nil
    default:
      guard let (name, isSelfClosing) = tag(from: start + 1) else { return nil }
      lastStartTag = name
      return .startTag(name: name, isSelfClosing: isSelfClosing)
    }
  }

  /// Reads a tag's name and attributes. Returns nil if the input ends inside the tag.
  private mutating func tag(from start: Int) -> (name: Range<Int>, isSelfClosing: Bool)? {
    let source = source
    var index = Self.endOfName(from: start, in: source)
    let name = start..<index
    if !attributes.isEmpty { attributes.removeAll(keepingCapacity: true) }
    var isSelfClosing = false
    while index < source.count {
      let byte = source[index]
      if ">" ~= byte {
        position = index + 1
        return (name, isSelfClosing)
      }
      isSelfClosing = "/" ~= byte
      index = byte.endsTagName ? index &+ 1 : readAttribute(from: index)
    }
    position = source.count
    return nil
  }

  @inline(__always)
  private static func endOfName(from start: Int, in source: Bytes) -> Int {
    var index = start &+ 1
    while index < source.count, !source[index].endsTagName { index &+= 1 }
    return index
  }

  /// Appends an attribute to `attributes` and returns the index after it.
  @inline(__always)
  private mutating func readAttribute(from start: Int) -> Int {
    let (attribute, end) = Self.attribute(from: start, in: source)
    attributes.append(attribute)
    return end
  }

  @inline(__always)
  private static func attribute(from start: Int, in source: Bytes) -> (attribute: Attribute, end: Int) {
    var index = start + 1
    while index < source.count, !source[index].endsTagName, !("=" ~= source[index]) { index &+= 1 }
    let name = start..<index
    var value = 0..<0
    index = source.skipSpaces(from: index)
    if source.has("=", at: index) {
      let first = source.skipSpaces(from: index + 1)
      if source.has("\"", at: first) || source.has("'", at: first) {
        value = first + 1..<source.find(Unicode.Scalar(source[first]), from: first + 1)
        index = value.upperBound + 1
      } else {
        index = first
        while index < source.count, !source[index].isSpace, !(">" ~= source[index]) { index &+= 1 }
        value = first..<index
      }
    }
    return (Attribute(name: name, value: value), index)
  }

  private mutating func comment(from start: Int) -> Token {
    var close = source.find(">", from: start)
    while close < source.count {
      position = close + 1
      // `<!-->` and `<!--->` are complete, empty comments: the closing dashes may overlap the opening ones.
      if source.has(word: "--", at: close - 2) { return .comment(start..<max(start, close - 2)) }
      if close - 3 >= start, source.has(word: "--!", at: close - 3) { return .comment(start..<close - 3) }
      close = source.find(">", from: position)
    }
    position = source.count
    let unfinished = ["--!", "--", "-"].first { source[start...].suffix($0.utf8.count).elementsEqual($0.utf8) }
    return .comment(start..<position - (unfinished?.utf8.count ?? 0))
  }

  /// Reads up to the next `>` as a comment. The standard calls markup such as `<?xml ...>` a "bogus comment".
  private mutating func bogusComment(from start: Int) -> Token {
    let end = source.find(">", from: start)
    position = min(end + 1, source.count)
    return .comment(start..<end)
  }

  private mutating func cdata(from start: Int) -> Token {
    var end = source.find("]", from: start)
    while end < source.count, !source.has(word: "]]>", at: end) { end = source.find("]", from: end + 1) }
    position = min(end + 3, source.count)
    return .rawText(start..<end, hasReferences: false)
  }

  private mutating func rawText() -> Token {
    let start = position
    switch state {
    case .script: position = scriptEnd(from: start)
    case .plainText: position = source.count
    default:
      position = source.find("<", from: start)
      while position < source.count, !closesElement(at: position) { position = source.find("<", from: position + 1) }
    }
    defer { state = .data }
    return .rawText(start..<position, hasReferences: state == .rcdata)
  }

  /// Returns the offset at which a script's content ends. If the content has a `<script>` between `<!--` and `-->`, the
  /// next `</script>` in that range does not end the content (the standard's "script data double escaped" state).
  private func scriptEnd(from start: Int) -> Int {
    enum Escape { case none, single, double }
    var escape = Escape.none
    var index = source.find("<", from: start)
    while index < source.count {
      if source.has(">", at: index) {
        if source.has(word: "--", at: index - 2) { escape = .none }
      } else if escape == .double {
        if source.has(word: "</script", at: index), endsName(at: index + 8) { escape = .single }
      } else if closesElement(at: index) {
        break
      } else if escape == .none {
        if source.has(word: "<!--", at: index) { escape = .single }
      } else if source.has(word: "<script", at: index), endsName(at: index + 7) {
        escape = .double
      }
      index = escape == .none ? source.find("<", from: index + 1) : source.find("<", ">", ">", from: index + 1)
    }
    return index
  }

  /// Returns whether the `<` at `index` begins the end tag that matches `lastStartTag`.
  private func closesElement(at index: Int) -> Bool {
    guard source.has("/", at: index + 1), endsName(at: index + 2 + lastStartTag.count) else { return false }
    return zip(source[lastStartTag], source[(index + 2)...]).allSatisfy { $0.lowercased == $1.lowercased }
  }

  private func endsName(at index: Int) -> Bool { index < source.count && source[index].endsTagName }
}
