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

  /// As in a browser, an invalid reference stays as it is.
  package func resolve(_ reference: String) -> String { ParsedURL(reference, base: url)?.text ?? reference }
}
