/// The links that a crawler follows from a page.
///
/// They are the `href` of `a`, `area` and `<link rel=next>` or `prev`, the `src` of `frame` and `iframe`, and the URL
/// of `<meta http-equiv=refresh>`.
package struct PageLinks: Sendable {
  package struct Link: Equatable, Sendable {
    /// Not resolved. Character references are decoded, and surrounding whitespace is removed.
    package let href: String
    /// Whether the link has `rel=nofollow`, or the page has `<meta name=robots>` with `nofollow` or `none`.
    package let isNofollow: Bool

    package init(href: String, isNofollow: Bool) { (self.href, self.isNofollow) = (href, isNofollow) }
  }

  /// The first `<base href>`, which applies to the links before it too.
  package let base: String?
  /// In source order, with duplicates.
  package var links: [Link]
  package let hasScript: Bool
  /// Whether the page has `<meta name=robots>` with `nofollow` or `none`.
  package let isNofollow: Bool
}

extension PageLinks {
  /// Scans without building a tree.
  ///
  /// - Parameter isXML: for XHTML, where `<script/>` has no content.
  package init(_ utf8: [UInt8], isXML: Bool = false) {
    self = utf8.withUnsafeBufferPointer { source in
      var scanner = LinkScanner(source, isXML: isXML)
      return scanner.scan()
    }
  }
}

private struct LinkScanner {
  private var tokenizer: Tokenizer
  private var collector = LinkCollector()
  /// How many `svg` and `math` elements are open. In them, `<title/>` and `<script/>` have no content.
  private var foreignDepth = 0
  private let isXML: Bool

  init(_ source: Bytes, isXML: Bool) { (tokenizer, self.isXML) = (Tokenizer(source), isXML) }

  mutating func scan() -> PageLinks {
    while true {
      if foreignDepth == 0 { tokenizer.skipTags(unless: Self.isRelevant) }
      switch tokenizer.next() {
      case .startTag(let name, let isSelfClosing): startTag(tokenizer.source.part(name), isSelfClosing: isSelfClosing)
      case .endTag(let name) where foreignDepth > 0 && Self.isForeignRoot(tokenizer.source.part(name)):
        foreignDepth -= 1
        tokenizer.allowsCDATA = foreignDepth > 0
      case .end: return collector.result
      default: break
      }
    }
  }

  private mutating func startTag(_ name: Bytes, isSelfClosing: Bool) {
    collector.startTag(name, tokenizer)
    if Self.isForeignRoot(name), !isSelfClosing {
      foreignDepth += 1
      tokenizer.allowsCDATA = true
    }
    if foreignDepth == 0 && !isXML || !isSelfClosing { tokenizer.state = .inside(name) }
  }

  @inline(__always)
  private static func isRelevant(_ name: Bytes) -> Bool {
    LinkCollector.reads(name) || isForeignRoot(name) || Tokenizer.State.inside(name) != .data
  }

  @inline(__always)
  private static func isForeignRoot(_ name: Bytes) -> Bool { name.equals("svg") || name.equals("math") }
}

extension Tokenizer.State {
  /// For the content of an HTML element.
  @inline(__always)
  static func inside(_ name: Bytes) -> Tokenizer.State {
    guard name.count >= 3 else { return .data }
    if name.equals("script") { return .script }
    if name.equals("title") || name.equals("textarea") { return .rcdata }
    if name.equals("style") || name.equals("iframe") || name.equals("xmp") { return .rawText }
    if name.equals("noembed") || name.equals("noframes") { return .rawText }
    return name.equals("plaintext") ? .plainText : .data
  }
}
