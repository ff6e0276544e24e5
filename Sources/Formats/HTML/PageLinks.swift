/// The links that a crawler follows from a page, found without building a tree.
///
/// They are the `href` of `a`, `area` and `<link rel=next>` or `prev`, the `src` of `frame` and `iframe`, and the URL
/// of `<meta http-equiv=refresh>`.
package struct PageLinks: Sendable {
  package struct Link: Equatable, Sendable {
    /// Not resolved. Character references are decoded, and surrounding whitespace is removed.
    package let href: String
    /// Whether the link has `rel=nofollow`, or the page has `<meta name=robots>` with `nofollow` or `none`.
    package let isNofollow: Bool
  }

  /// The first `<base href>`, which applies to the links before it too.
  package let base: String?
  /// In source order, with duplicates.
  package let links: [Link]

  /// - Parameter isXML: for XHTML, where `<script/>` has no content.
  package init(_ utf8: [UInt8], isXML: Bool = false) {
    (base, links) = utf8.withUnsafeBufferPointer { source in
      var scanner = LinkScanner(source, isXML: isXML)
      return scanner.scan()
    }
  }
}

private struct LinkScanner {
  private var tokenizer: Tokenizer
  private var base: String?
  private var links: [PageLinks.Link] = []
  private var isPageNofollow = false
  /// How many `svg` and `math` elements are open. In them, `<title/>` and `<script/>` have no content.
  private var foreignDepth = 0
  private let isXML: Bool

  init(_ source: Bytes, isXML: Bool) { (tokenizer, self.isXML) = (Tokenizer(source), isXML) }

  mutating func scan() -> (base: String?, links: [PageLinks.Link]) {
    while true {
      switch tokenizer.next() {
      case .startTag(let name, let isSelfClosing): startTag(tokenizer.source.part(name), isSelfClosing: isSelfClosing)
      case .endTag(let name) where foreignDepth > 0 && isForeignRoot(tokenizer.source.part(name)):
        foreignDepth -= 1
        tokenizer.allowsCDATA = foreignDepth > 0
      case .end: return (base, isPageNofollow ? links.map { .init(href: $0.href, isNofollow: true) } : links)
      default: break
      }
    }
  }

  private mutating func startTag(_ name: Bytes, isSelfClosing: Bool) {
    if name.equals("a") || name.equals("area") {
      add(tokenizer.attribute("href"))
    } else if name.equals("frame") || name.equals("iframe") {
      add(tokenizer.attribute("src"))
    } else if name.equals("link") {
      if lists("next", in: "rel") || lists("prev", in: "rel") { add(tokenizer.attribute("href")) }
    } else if name.equals("base") {
      base = base ?? tokenizer.attribute("href").map(url)
    } else if name.equals("meta") {
      if lists("refresh", in: "http-equiv") { add(tokenizer.attribute("content").flatMap(refreshTarget)) }
      guard lists("robots", in: "name") else { return }
      isPageNofollow = isPageNofollow || lists("nofollow", in: "content") || lists("none", in: "content")
    } else if isForeignRoot(name), !isSelfClosing {
      foreignDepth += 1
      tokenizer.allowsCDATA = true
    }
    if foreignDepth == 0 && !isXML || !isSelfClosing { tokenizer.state = contentState(of: name) }
  }

  /// Of `5; url='/next'`, in which the name and the quotes are optional. Nil for a page that only reloads itself.
  private func refreshTarget(_ content: Bytes) -> Bytes? {
    var start = content.skipSpaces(from: 0)
    while start < content.count, content[start] &- 0x30 < 10 || content.has(".", at: start) { start += 1 }
    start = content.skipSpaces(from: start)
    if content.has(";", at: start) || content.has(",", at: start) { start = content.skipSpaces(from: start + 1) }
    if content.has(word: "url", at: start), case let equals = content.skipSpaces(from: start + 3),
      content.has("=", at: equals)
    {
      start = content.skipSpaces(from: equals + 1)
    }
    guard start < content.count else { return nil }
    guard content.has("'", at: start) || content.has("\"", at: start) else {
      return content.part(start..<content.count)
    }
    return content.part(start + 1..<content.find(Unicode.Scalar(content[start]), from: start + 1))
  }

  private func isForeignRoot(_ name: Bytes) -> Bool { name.equals("svg") || name.equals("math") }

  private func contentState(of name: Bytes) -> Tokenizer.State {
    guard name.count >= 3 else { return .data }
    if name.equals("script") { return .script }
    if name.equals("title") || name.equals("textarea") { return .rcdata }
    if name.equals("style") || name.equals("iframe") || name.equals("xmp") { return .rawText }
    if name.equals("noembed") || name.equals("noframes") { return .rawText }
    return name.equals("plaintext") ? .plainText : .data
  }

  private mutating func add(_ value: Bytes?) {
    guard let value else { return }
    links.append(.init(href: url(value), isNofollow: lists("nofollow", in: "rel")))
  }

  private func url(_ value: Bytes) -> String {
    let start = value.skipSpaces(from: 0)
    var end = value.count
    while end > start, value[end - 1].isSpace { end -= 1 }
    return TextDecoder.attribute.string(value.part(start..<end))
  }

  /// Whether an attribute has the word among others, between spaces or commas.
  private func lists(_ word: StaticString, in attribute: StaticString) -> Bool {
    guard let value = tokenizer.attribute(attribute) else { return false }
    var start = 0
    var isValue = false
    for end in 0...value.count where end == value.count || value[end].isSpace || value.has(",", at: end) {
      if !isValue, value.part(start..<end).equals(word) { return true }
      // `max-image-preview: none` is not the directive `none`.
      if end > start { isValue = value.has(":", at: end - 1) }
      start = end + 1
    }
    return false
  }
}
