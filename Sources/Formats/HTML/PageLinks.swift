/// The links that a crawler follows from a page.
///
/// They are the `href` of `a`, `area` and `<link rel=next>` or `prev`, the `src` of `frame` and `iframe`, and the URL
/// of `<meta http-equiv=refresh>`.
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

  /// The first `<base href>`, which applies to the links before it too.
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
  /// - Parameter isXHTML: true for XHTML, where `<script/>` has no content.
  package init(_ utf8: [UInt8], isXHTML: Bool = false) {
    self = TagScanner.scan(utf8, isXHTML: isXHTML, into: LinkCollector()).result
  }
}
