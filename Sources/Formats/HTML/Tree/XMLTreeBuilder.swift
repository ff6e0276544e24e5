import XML

/// Builds the tree of an XML document, such as an RSS feed, for `HTMLDocument`, so that CSS selectors can be matched
/// against it. As in HTML, names are lowercased, and a namespace prefix is part of the name.
///
/// Character references are decoded by HTML's rules, because feeds often rely on them. For example, XML does not define
/// `&nbsp;`, and only HTML maps `&#146;` to an apostrophe.
struct XMLTreeBuilder {
  private(set) var tree = NodeArena()
  /// The source range of each element that contains a CDATA section at any depth. Feeds often put HTML in CDATA, so
  /// `ItemRows` may parse such a range again as HTML.
  private(set) var rangesWithCDATA: [Node: Range<Int>] = [:]
  /// The innermost open element, or 0 (the document node) if no element is open.
  private var current: Node = 0
  /// The source offsets of the open elements' start tags, outermost first.
  private var openOffsets: [Int] = []
  private var lastCDATAOffset = -1
  /// The attribute names seen so far in the current start tag, used to drop duplicates.
  private var attributeNames: Set<NameID> = []

  /// Parses `source`. Returns nil if the root element is `html`, because an XHTML page is left to the HTML parser.
  static func build(_ source: [UInt8]) throws(XMLError) -> XMLTreeBuilder? {
    var builder = XMLTreeBuilder()
    var scanner = XMLScanner(skipsDoctype: true) { text in
      var decoded: [UInt8] = []
      _ = text.withUnsafeBufferPointer { TextDecoder.attribute.decode($0, into: &decoded) }
      return decoded
    }
    scanner.append(source.count > Limits.inputBytes ? Array(source[..<Limits.inputBytes]) : source)
    while let event = try scanner.next() {
      let token = scanner.tokenRange
      switch event {
      case .start(let tag) where builder.current == 0 && tag.name.equals("html"): return nil
      case .start(let tag): try builder.open(tag, at: token.lowerBound)
      case .end: builder.close(at: token.upperBound)
      case .text(let text):
        // The only text token that starts with `<` is a CDATA section.
        if "<" ~= source[token.lowerBound] { builder.lastCDATAOffset = token.lowerBound }
        builder.append(text)
      }
    }
    try scanner.end()
    return builder
  }

  private mutating func open(_ tag: XMLTag, at offset: Int) throws(XMLError) {
    let first = tree.attributes.count
    attributeNames.removeAll()
    try tag.forEachAttribute { name, value in
      let name = name.withUnsafeBufferPointer { tree.names.intern(source: $0) }
      guard attributeNames.insert(name).inserted else { return }
      let range = value.withUnsafeBufferPointer { TextDecoder.attribute.decode($0, into: &tree.bytes) }
      tree.attributes.append(.init(name: name, value: .init(range)))
    }
    let name = tag.name.withUnsafeBufferPointer { tree.names.intern(source: $0) }
    let element = tree.makeElement(name, attributes: first..<tree.attributes.count)
    tree.insert(element, at: .init(parent: current))
    current = element
    openOffsets.append(offset)
  }

  private mutating func close(at end: Int) {
    let start = openOffsets.removeLast()
    if lastCDATAOffset > start { rangesWithCDATA[current] = start..<end }
    current = tree[current].parent
  }

  private mutating func append(_ text: [UInt8]) {
    let range = text.withUnsafeBufferPointer { TextDecoder.raw.decode($0, into: &tree.bytes) }
    tree.insertText(range, at: .init(parent: current))
  }
}
