import HTTP
import Messages

/// A response to a logged-in request that may mean that the login is lost, or only that the account may not read the
/// page.
package struct LoginDenial: Equatable, Sendable {
  /// True for a 401 or a redirect to a login page, which count as a lost login unless there is evidence against that.
  /// Anything else needs evidence for it.
  package let isConventional: Bool
  /// Whether a write was refused before it could act.
  package let hadNoEffect: Bool
  /// Completes a sentence whose subject is the request.
  package let cause: String

  /// Nil for an ordinary response. Only the caller can look for a password field in its body.
  ///
  /// - Parameters:
  ///   - end: the URL after the redirects that were followed.
  ///   - location: that of a redirect that was not followed.
  package init?(_ request: FetchRequest, status: Int, end: String, redirects: Int, location: String?) {
    if status == 401 || status == 403 {
      guard !request.expected.contains(status) else { return nil }
      (isConventional, hadNoEffect, cause) = (status == 401, redirects == 0, "got status \(status)")
      return
    }
    guard redirects > 0 || location != nil, let source = ParsedURL(request.url),
      let target = ParsedURL(location ?? "", base: ParsedURL(end))
    else { return nil }
    let form = request.login?.formURL.flatMap { ParsedURL($0) }
    let redirect = LoginRedirect(request, endedAt: target.text, status: status)
    let isForm = form?.host == target.host && form?.path == target.path && source.path != target.path
    guard redirect != nil || isForm else { return nil }
    // A link to another site's login page says nothing about this one's.
    let isOwn = target.host == source.host || target.host == form?.host
    isConventional = redirect.map { $0.isRefusal || isOwn && LoginRedirect.isLoginPage(target) } ?? false
    // After a second redirect, it may be the page with the write's result that was refused.
    hadNoEffect = redirect?.leadsBack == true && redirects + (location == nil ? 0 : 1) == 1
    cause = "was redirected to the login page \(URLTarget.forPeople(target.text))"
  }

  package static let passwordField = LoginDenial(cause: "got a page that asks for a password")

  private init(cause: String) { (isConventional, hadNoEffect, self.cause) = (false, false, cause) }
}
