/// The base URL that a page's relative links are resolved against (HTML standard, section 2.4.3).
package struct BaseURL: Sendable {
  private let url: ParsedURL?

  /// Creates the base URL for the page at the URL `page`. Any user name and password in that URL are removed; otherwise
  /// every resolved link would expose them.
  ///
  /// - Parameter baseHref: the page's `<base href>`.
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
  /// - Parameter bases: the `xml:base` attributes of the enclosing elements, outermost first. Invalid ones are ignored.
  package func resolve(_ reference: String, under bases: [String] = []) -> String {
    let base = bases.reduce(url) { ParsedURL($1, base: $0) ?? $0 }
    return ParsedURL(reference, base: base)?.text ?? reference
  }
}
