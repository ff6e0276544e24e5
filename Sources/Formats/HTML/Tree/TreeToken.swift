/// A token that `TreeBuilder` consumes to build an HTML tree. Its names are interned as `NameID`s, and its text is
/// decoded and given as a range of `NodeArena.bytes`, the tree's text buffer. A `Tag` identifies a name that the parser
/// has rules for, and is `.other` for any other name.
enum TreeToken {
  case text(Range<Int>)
  case start(Tag, StartTag)
  case end(Tag, NameID)
  case comment(Range<Int>)
  case doctype(isQuirks: Bool)
  case endOfFile
}

struct StartTag {
  let name: NameID
  /// The range of the tag's attributes in `NodeArena.attributes`.
  var attributes = 0..<0
  var isSelfClosing = false
}

/// Converts the tokenizer's tokens to `TreeToken`s.
struct TokenReader {
  private var tokenizer: Tokenizer
  /// For each name ID, the index in `NodeArena.attributes` of the latest attribute with that name, or -1. It detects
  /// duplicate attributes without a search: if the stored index belongs to the tag being read, that tag already has the
  /// attribute.
  private var lastAttribute: [Int32] = []
  /// Collects the page's links from its start tags, which saves a second pass. Nil unless `collectsLinks` was set.
  private(set) var links: LinkCollector?

  init(_ source: Bytes, collectsLinks: Bool) {
    tokenizer = Tokenizer(source)
    links = collectsLinks ? LinkCollector() : nil
  }

  var offset: Int { tokenizer.position }

  /// Whether the remaining input contains `<html` or `<body`. Such a start tag would add its attributes to the existing
  /// `html` or `body` element.
  var mayHaveRootTags: Bool {
    let source = tokenizer.source
    var index = offset
    while index < source.count {
      index = source.find("<", from: index) + 1
      if source.has(word: "html", at: index) || source.has(word: "body", at: index) { return true }
    }
    return false
  }

  /// Sets the tokenizer state for the input that follows, such as raw text after `<style>`.
  mutating func readContent(as state: Tokenizer.State) { tokenizer.state = state }

  /// Reads the next token, and stores its text and attributes in `tree`.
  ///
  /// - Parameter containsHTML: whether the content of the innermost open element is HTML rather than SVG or MathML. A
  ///   NUL in text is dropped in HTML content and replaced with U+FFFD in SVG or MathML.
  mutating func next(into tree: inout NodeArena, allowsCDATA: Bool, containsHTML: Bool) -> TreeToken {
    let source = tokenizer.source
    tokenizer.allowsCDATA = allowsCDATA
    switch tokenizer.next() {
    case .text(let range):
      let decoder = TextDecoder(references: .inText, nulHandling: containsHTML ? .dropped : .replaced)
      return .text(decoder.decode(source.part(range), into: &tree.bytes))
    case .rawText(let range, let hasReferences):
      let decoder = TextDecoder(references: hasReferences ? .inText : .none)
      return .text(decoder.decode(source.part(range), into: &tree.bytes))
    case .startTag(let range, let isSelfClosing):
      links?.startTag(source.part(range), tokenizer)
      let name = tree.names.intern(source: source.part(range))
      return .start(Tag(name), StartTag(name: name, attributes: attributes(into: &tree), isSelfClosing: isSelfClosing))
    case .endTag(let range):
      let name = tree.names.intern(source: source.part(range))
      return .end(Tag(name), name)
    case .comment(let range): return .comment(TextDecoder.raw.decode(source.part(range), into: &tree.bytes))
    case .doctype(let range): return .doctype(isQuirks: Doctype(source.part(range)).isQuirks)
    case .end: return .endOfFile
    }
  }

  private mutating func attributes(into tree: inout NodeArena) -> Range<Int> {
    let source = tokenizer.source
    let first = tree.attributes.count
    for attribute in tokenizer.attributes {
      let name = tree.names.intern(source: source.part(attribute.name))
      while lastAttribute.count < tree.names.count { lastAttribute.append(-1) }
      guard lastAttribute[Int(name.index)] < first else { continue }
      lastAttribute[Int(name.index)] = Int32(tree.attributes.count)
      let value = TextDecoder.attribute.decode(source.part(attribute.value), into: &tree.bytes)
      tree.attributes.append(.init(name: name, value: .init(value)))
    }
    return first..<tree.attributes.count
  }
}
