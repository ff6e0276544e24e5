/// Serializes an element as HTML, including its own tags (HTML standard, section 13.3), such as for a selector that
/// ends in `::html`. Element and attribute names are written in lowercase.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from that budget.
struct ElementMarkup {
  private static let voidTags: Set<Tag> = [
    .area, .base, .basefont, .bgsound, .br, .col, .embed, .frame, .hr, .img, .input, .keygen, .link, .meta, .param,
    .source, .track, .wbr,
  ]
  /// The elements whose text is written unescaped. `noscript` is not one of them, because pages are parsed with
  /// scripting disabled.
  private static let rawTextTags: Set<Tag> = [.style, .script, .xmp, .iframe, .noembed, .noframes, .plaintext]

  private let document: HTMLDocument
  private var markup: [UInt8] = []

  /// Returns the element's outer HTML. The result is incomplete if `work` becomes negative.
  static func of(_ element: HTMLDocument.Node, in document: HTMLDocument, work: inout Int) -> String {
    var writer = ElementMarkup(document: document)
    document.walk(element) { node, visit in
      guard work >= 0 else { return false }
      let start = writer.markup.count
      let hasEnd = writer.write(node, visit, work: &work)
      work -= 1 + writer.markup.count - start
      return hasEnd
    }
    return String(decoding: writer.markup, as: UTF8.self)
  }

  /// Writes the markup for a node's start or end. Returns whether the node's children and end tag must follow.
  private mutating func write(_ node: HTMLDocument.Node, _ visit: HTMLDocument.Visit, work: inout Int) -> Bool {
    switch document.kind(of: node) {
    case .element where visit == .end: markup += "</\(document.text(of: document.name(of: node)))>".utf8
    case .element:
      writeStartTag(of: node)
      // An element with a void name gets an end tag in only two cases: it has children, like `link` in an XML feed, or
      // it is inside SVG or MathML.
      return !Self.voidTags.contains(Tag(document.name(of: node))) || document.firstChild(of: node) != nil
        || isForeign(node, work: &work)
    case .text where isRawText(node, work: &work): markup += document.data(of: node)
    case .text: write(escaping: document.data(of: node), isAttribute: false)
    case .comment: markup += Array("<!--".utf8) + document.data(of: node) + Array("-->".utf8)
    case .document: break
    }
    return false
  }

  private mutating func writeStartTag(of element: HTMLDocument.Node) {
    markup += "<\(document.text(of: document.name(of: element)))".utf8
    for (name, value) in document.attributes(of: element) {
      markup += " \(document.text(of: name))=\"".utf8
      write(escaping: value, isAttribute: true)
      markup.append(UInt8(ascii: "\""))
    }
    markup.append(UInt8(ascii: ">"))
  }

  private mutating func write(escaping text: ArraySlice<UInt8>, isAttribute: Bool) {
    for byte in text {
      switch Unicode.Scalar(byte) {
      case "&": markup += "&amp;".utf8
      case "<": markup += "&lt;".utf8
      case ">": markup += "&gt;".utf8
      case "\"" where isAttribute: markup += "&quot;".utf8
      // The no-break space, U+00A0, is the bytes 0xC2 0xA0 in UTF-8. Its first byte has already been written.
      case "\u{a0}" where markup.last == 0xc2: markup.replaceSubrange((markup.count - 1)..., with: "&nbsp;".utf8)
      default: markup.append(byte)
      }
    }
  }

  private func isRawText(_ text: HTMLDocument.Node, work: inout Int) -> Bool {
    guard let parent = document.parent(of: text) else { return false }
    return Self.rawTextTags.contains(Tag(document.name(of: parent))) && !isForeign(parent, work: &work)
  }

  /// Returns whether the element is inside SVG or MathML, where the text of `style` is escaped and `link` has an end
  /// tag.
  ///
  /// The tree stores no namespaces, so this checks the ancestors. The search stops at an ancestor whose content is
  /// HTML, such as `foreignObject` or `div`.
  private func isForeign(_ element: HTMLDocument.Node, work: inout Int) -> Bool {
    // These names are parsed as HTML void elements even inside SVG or MathML.
    guard ![.br, .embed, .hr, .img, .meta].contains(Tag(document.name(of: element))) else { return false }
    var next = document.parent(of: element)
    while let node = next, node != 0 {
      switch Tag(document.name(of: node)) {
      case .svg, .math: return true
      case .foreignobject, .desc, .mi, .mo, .mn, .ms, .mtext, .div, .p, .li, .table: return false
      default:
        next = document.parent(of: node)
        work -= 1
      }
    }
    return false
  }
}
