/// The URL that the links of a page are relative to (HTML standard, section 2.4.3).
package struct BaseURL: Sendable {
  private let url: ParsedURL?

  /// The page's own credentials are left out, or each link would show them.
  ///
  /// - Parameter declared: the page's `<base href>`.
  package init(page: String, declared: String?) {
    let own = ParsedURL(page)?.withoutCredentials
    url = declared.flatMap { ParsedURL($0, base: own) } ?? own
  }

  /// Nil if the page's own URL is not valid.
  package var text: String? { url?.text }

  /// Nil for an invalid reference.
  package func url(of reference: String) -> ParsedURL? { ParsedURL(reference, base: url) }

  /// As in a browser, an invalid reference stays as it is.
  ///
  /// - Parameter bases: the `xml:base` attributes around it, from the outermost. An invalid one is ignored.
  package func resolve(_ reference: String, under bases: [String] = []) -> String {
    let base = bases.reduce(url) { ParsedURL($1, base: $0) ?? $0 }
    return ParsedURL(reference, base: base)?.text ?? reference
  }
}
