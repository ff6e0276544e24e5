import HTTP
import Messages

/// A response to a logged-in request that may mean that the session has expired (the login is lost), or only that the
/// account may not read the page. A write is a request with an unsafe method, such as POST.
package struct LoginDenial: Equatable, Sendable {
  /// The response's meaning without other evidence about the login.
  package enum Kind: Sendable {
    /// A 401 or a redirect to a login page: the login is lost.
    case conventional
    /// The result may not be the requested page, which is worth a warning.
    case suspicious
    /// A 403, which fails anyway, or a write that leads to the home page.
    case ordinary
    /// A 404 that would count as a success. Most are dead links, but some sites send a 404 to a visitor who is not
    /// logged in.
    case missing
  }

  package static let passwordField = LoginDenial(.suspicious, "got a page that asks for a password")
  package static let notFound = LoginDenial(.missing, "got status 404")

  package let kind: Kind
  /// Whether a write was refused before it could act.
  package private(set) var hadNoEffect = false
  /// A phrase such as "got status 404", for a message whose subject is the request.
  package let cause: String

  private init(_ kind: Kind, _ cause: String) {
    self.kind = kind
    self.cause = cause
  }

  /// Returns nil if the response is not such a denial. The caller must check the body for a password field itself.
  ///
  /// - Parameters:
  ///   - finalURL: the URL after the redirects that were followed.
  ///   - location: the `Location` header of a redirect that was not followed.
  package init?(_ request: FetchRequest, status: Int, finalURL: String, redirects: Int, location: String?) {
    if status == 401 || status == 403 {
      guard !request.expected.contains(status) else { return nil }
      self.init(status == 401 ? .conventional : .ordinary, "got status \(status)")
      hadNoEffect = redirects == 0
      return
    }
    guard redirects > 0 || location != nil, let source = ParsedURL(request.url),
      let target = ParsedURL(location ?? "", base: ParsedURL(finalURL)), !LoginRedirect.isLoginPage(source)
    else { return nil }
    let forms = (request.login?.formURLs ?? []).compactMap { ParsedURL($0) }
    let redirect = LoginRedirect(request, endedAt: target.text, status: status)
    // A link to another site's login page says nothing about this one's.
    let isSameSite = target.host == source.host || forms.contains { $0.host == target.host }
    let page = URLTarget.forDisplay(target.text)
    // From the strongest evidence to the weakest: a login page, a page that resembles one or was part of the login, and
    // the home page.
    if let redirect, redirect.isRefusal || isSameSite && LoginRedirect.isLoginPage(target) {
      self.init(.conventional, "was redirected to the login page \(page)")
    } else if isSameSite && redirect != nil || forms.contains(where: { Self.leads(source, to: target, page: $0) }) {
      self.init(HTTPMethod.isSafe(request.method) ? .suspicious : .ordinary, "was redirected to \(page)")
    } else if target.host == source.host, target.path == "/", source.path != "/" {
      self.init(HTTPMethod.isSafe(request.method) ? .suspicious : .ordinary, "was redirected to the home page")
    } else {
      return nil
    }
    // A write had no effect if its only redirect led to a login page that would return to the write's URL. After a
    // second redirect, the write may have succeeded, and only the page with its result was refused.
    hadNoEffect = redirect?.leadsBack == true && redirects + (location == nil ? 0 : 1) == 1
  }

  /// Whether the redirect from `source` to `target` leads to `page`. If one script serves all pages, as in
  /// `index.php?page=login`, a query parameter distinguishes them.
  private static func leads(_ source: ParsedURL, to target: ParsedURL, page: ParsedURL) -> Bool {
    func parameters(_ url: ParsedURL) -> Set<Substring> { Set((url.query ?? "").split(separator: "&")) }
    guard (page.host, page.path) == (target.host, target.path) else { return false }
    return (source.host, source.path) != (target.host, target.path)
      || !parameters(page).subtracting(parameters(source)).isDisjoint(with: parameters(target))
  }
}
