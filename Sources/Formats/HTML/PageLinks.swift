/// The links that a crawler can follow from a page. They come from:
/// - the `href` of `a`, `area`, `<link rel=next>` and `<link rel=prev>`
/// - the `src` of `frame` and `iframe`
/// - the URL in `<meta http-equiv=refresh>`
package struct PageLinks: Sendable {
  package struct Link: Equatable, Sendable {
    /// The unresolved URL, with character references decoded and surrounding whitespace removed.
    package let href: String
    /// Whether the link has `rel=nofollow`, or the page has `<meta name=robots>` with `nofollow` or `none`.
    package let isNofollow: Bool

    package init(href: String, isNofollow: Bool) {
      self.href = href
      self.isNofollow = isNofollow
    }
  }

  /// The `href` of the first `base` element that has one, or nil. It applies to all links, even those before that
  /// element.
  package let base: String?
  /// The links in source order, including duplicates.
  package var links: [Link]
  /// Whether the page has a `script` element.
  package let hasScript: Bool
  /// Whether the page has `<meta name=robots>` with `nofollow` or `none`.
  package let isNofollow: Bool
}

extension PageLinks {
  /// Scans a page for links without building a tree.
  ///
  /// - Parameter isXHTML: whether the page is XHTML. In XHTML, `<script/>` is a complete element, whereas in HTML it
  ///   starts a script that extends to `</script>`.
  package init(_ utf8: [UInt8], isXHTML: Bool = false) {
    self = TagScanner.scan(utf8, isXHTML: isXHTML, into: LinkCollector()).result
  }
}
