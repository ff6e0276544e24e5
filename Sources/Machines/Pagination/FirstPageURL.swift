import HTTP
import Messages

/// The URL of the first page of a paginated request. Only this URL's origin may receive the request's credentials, so
/// the URLs of later pages are checked against it.
struct FirstPageURL {
  private let url: ParsedURL

  init(_ text: String) throws(PagingError) {
    guard let url = ParsedURL(text) else { throw PagingError("the first page's URL is not valid") }
    self.url = url
  }

  /// Converts a next page's URL to the form that is stored in that page's task. The stored form has no userinfo or
  /// fragment, and omits the origin if it is the first page's origin.
  ///
  /// - Parameters:
  ///   - reference: the next page's URL, which may be relative.
  ///   - base: the URL of the response that contains the reference.
  ///   - isSecret: whether a text contains one of the user's secrets.
  func stored(_ reference: String, base: String, isSecret: (String) -> Bool) throws(PagingError) -> String {
    guard let next = ParsedURL(reference, base: ParsedURL(base) ?? url), next.isHTTP else {
      throw PagingError("the previous page's next URL is not a valid http or https URL")
    }
    // An API behind a TLS proxy often writes its own URLs with http.
    let isSameOrigin = next.hasSameOrigin(as: url) || Self.differOnlyInTLS(plain: next, secure: url)
    var pairs = Self.pairs(of: next)
    if isSameOrigin || isTrusted(next) {
      // Some APIs repeat the API key in their next URLs, and others expect the client to add it.
      let names = Set(pairs.map(Self.name))
      pairs += Self.pairs(of: url).filter { isSecret($0) && !names.contains(Self.name(of: $0)) }
    } else {
      pairs.removeAll(where: isSecret)
      guard !isSecret(next.path) else {
        throw PagingError("the previous page's next URL would send a secret to another origin")
      }
    }
    return (isSameOrigin ? "" : next.origin) + next.path + (pairs.isEmpty ? "" : "?" + pairs.joined(separator: "&"))
  }

  /// The inverse of `stored`. `isForeign` is true if the URL must not receive the credentials.
  func resolved(_ stored: String) throws(PagingError) -> (url: String, isForeign: Bool) {
    // Concatenate instead of resolving a relative reference, because a path that begins with two slashes would become a
    // host.
    let start = stored.utf8.first == UInt8(ascii: "/") ? (ParsedURL("/", base: url)?.text ?? "").dropLast() : ""
    guard let next = ParsedURL(start + stored), next.isHTTP else { throw PagingError("the next URL is not valid") }
    return (next.text, !isTrusted(next))
  }

  /// Whether the URL may receive the credentials: it has the first page's origin, or upgrades that host to https.
  private func isTrusted(_ next: ParsedURL) -> Bool { CredentialScope.extends(from: url, to: next) }

  private static func differOnlyInTLS(plain: ParsedURL, secure: ParsedURL) -> Bool {
    (plain.scheme, secure.scheme) == ("http", "https") && plain.host == secure.host && plain.port == secure.port
  }

  private static func pairs(of url: ParsedURL) -> [String] { (url.query ?? "").split(separator: "&").map(String.init) }
  private static func name(of pair: String) -> String? { Query(pair.utf8).items.first?.name }
}
