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
    self = TagScanner.scan(utf8, isXML: isXML, into: LinkCollector()).result
  }
}
