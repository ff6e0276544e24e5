/// Collects the links that a crawler can follow from an HTML page (`PageLinks`), by looking at its start tags. It runs
/// either alone, in a `TagScanner` that builds no tree, or while the page's tree is being built.
struct LinkCollector: TagCollector {
  /// The `href` of the first `base` element that has one.
  private var base: String?
  private var links: [PageLinks.Link] = []
  /// Whether a `<meta name=robots>` has `nofollow` or `none`, which applies to all links.
  private var isPageNofollow = false
  private var hasScript = false

  var count: Int { links.count }

  var result: PageLinks {
    let links = isPageNofollow ? links.map { .init(href: $0.href, isNofollow: true) } : links
    return PageLinks(base: base, links: links, hasScript: hasScript, isNofollow: isPageNofollow)
  }

  @inline(__always)
  static func needsTag(_ name: Bytes) -> Bool {
    name.equals("a") || name.equals("area") || name.equals("link") || name.equals("base") || name.equals("meta")
      || name.equals("frame") || name.equals("iframe") || name.equals("script")
  }

  /// Handles a start tag. `tokenizer` holds its attributes, and `hasToken` looks for a word in an attribute's value.
  mutating func startTag(_ name: Bytes, _ tokenizer: Tokenizer) {
    if name.equals("a") || name.equals("area") {
      add(tokenizer.attribute("href"), tokenizer)
    } else if name.equals("frame") || name.equals("iframe") {
      add(tokenizer.attribute("src"), tokenizer)
    } else if name.equals("link") {
      if tokenizer.hasToken("next", in: "rel") || tokenizer.hasToken("prev", in: "rel") {
        add(tokenizer.attribute("href"), tokenizer)
      }
    } else if name.equals("script") {
      hasScript = true
    } else if name.equals("base") {
      base = base ?? tokenizer.attribute("href").map(\.urlText)
    } else if name.equals("meta") {
      if tokenizer.hasToken("refresh", in: "http-equiv") {
        add(tokenizer.attribute("content").flatMap(refreshTarget), tokenizer)
      }
      guard tokenizer.hasToken("robots", in: "name") else { return }
      isPageNofollow =
        isPageNofollow || tokenizer.hasToken("nofollow", in: "content") || tokenizer.hasToken("none", in: "content")
    }
  }

  /// Extracts the URL from the `content` of a `<meta http-equiv=refresh>`, such as `5; url='/next'`. The `url=` and the
  /// quotes are optional. Returns nil if nothing follows the delay, which means that the page only reloads itself.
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

  private mutating func add(_ value: Bytes?, _ tokenizer: Tokenizer) {
    guard let value else { return }
    if links.isEmpty { links.reserveCapacity(32) }
    links.append(.init(href: value.urlText, isNofollow: tokenizer.hasToken("nofollow", in: "rel")))
  }
}
