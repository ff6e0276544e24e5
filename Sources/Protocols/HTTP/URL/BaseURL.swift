/// The base URL that a page's relative links are resolved against (HTML standard, section 2.4.3).
package struct BaseURL: Sendable {
  private let url: ParsedURL?

  /// Creates the base URL of a page.
  ///
  /// - Parameters:
  ///   - page: the page's own URL. Its user name and password are removed, so that resolved links do not expose them.
  ///   - baseHref: the page's `<base href>`, which is resolved against `page`. If it is nil or invalid, `page` is the
  ///     base.
  package init(page: String, baseHref: String?) {
    let pageURL = ParsedURL(page)?.withoutCredentials
    url = baseHref.flatMap { ParsedURL($0, base: pageURL) } ?? pageURL
  }

  /// The serialized base URL, or nil if the page has no valid one.
  package var text: String? { url?.text }

  /// Resolves `reference` against the base URL. Returns nil if the reference is invalid.
  package func url(of reference: String) -> ParsedURL? { ParsedURL(reference, base: url) }

  /// Resolves `reference` to an absolute URL string. As in a browser, an invalid reference is returned unchanged.
  ///
  /// - Parameter bases: the `xml:base` attributes of the XML elements that enclose the reference, outermost first. Each
  ///   one is resolved against the base URL so far and replaces it. Invalid ones are ignored.
  package func resolve(_ reference: String, under bases: [String] = []) -> String {
    let base = bases.reduce(url) { ParsedURL($1, base: $0) ?? $0 }
    return ParsedURL(reference, base: base)?.text ?? reference
  }
}
