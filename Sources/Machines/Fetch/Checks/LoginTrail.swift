package import HTTP
package import Messages

/// Follows the responses of a login flow, and decides whether the site has accepted the password.
///
/// Most sites reject a password with status 200 and their form, so the status is no evidence.
package struct LoginTrail: Sendable {
  package struct Step: Sendable {
    let method: String
    let url: ParsedURL
    /// After redirects.
    let end: ParsedURL
    let wasRedirected: Bool
    let hasPasswordField: Bool
    let changedCookies: Bool

    package init(
      method: String, url: ParsedURL, end: ParsedURL, wasRedirected: Bool, hasPasswordField: Bool, changedCookies: Bool
    ) {
      (self.method, self.url, self.end, self.wasRedirected) = (method, url, end, wasRedirected)
      (self.hasPasswordField, self.changedCookies) = (hasPasswordField, changedCookies)
    }

    fileprivate var summary: String { "\(method) \(URLTarget.forPeople(url.text))" }
  }

  package enum Verdict: Equatable, Sendable {
    case accepted
    case doubtful(String)
    case rejected(CheckFailure)
  }

  /// The first page with a password field, up to the last write.
  package private(set) var form: ParsedURL?
  /// The last write, which has sent the password or completed the login.
  private var submission: Step?
  private var latest: Step?
  private var firstPasswordPage: ParsedURL?

  package init() {}

  package mutating func add(_ step: Step) {
    if !HTTPMethod.isSafe(step.method) { (submission, form) = (step, firstPasswordPage) }
    if step.hasPasswordField, firstPasswordPage == nil { firstPasswordPage = step.end }
    latest = step
  }

  /// The URL of the latest response.
  package var referrer: String? { latest?.end.text }

  /// The page that the flow ended on, if a GET of it is likely to be harmless and to need the login.
  package var landing: ParsedURL? {
    guard let latest, latest.method == "GET" || latest.wasRedirected, !latest.hasPasswordField,
      !LoginRedirect.isLoginPage(latest.end), !latest.end.hasCredentials, !Sensitivity.mayHaveKey(latest.end)
    else { return nil }
    return latest.end.withoutFragment
  }

  package var verdict: Verdict {
    guard let decisive = submission ?? latest else { return .accepted }
    let steps = [decisive] + [latest].compactMap(\.self).filter(\.wasRedirected)
    if let step = steps.first(where: isRejection) {
      let page = URLTarget.forPeople(step.end.text)
      let cause = "\(step.summary) ended on the login form again (\(page)); check the user name and the password"
      return .rejected(CheckFailure([.loginForm], cause))
    }
    guard !decisive.wasRedirected, !decisive.changedCookies else { return .accepted }
    return .doubtful("\(decisive.summary) set no cookie, so the login may have failed; end the flow with an assert")
  }

  private func isRejection(_ step: Step) -> Bool {
    let isNamed = LoginRedirect.isLoginPage(step.end)
    guard step.hasPasswordField else {
      return isNamed && step.wasRedirected && !step.changedCookies && isFormPage(step)
    }
    // Any other page with a password field may be the account's settings.
    return isNamed || isFormPage(step)
  }

  private func isFormPage(_ step: Step) -> Bool {
    [form, submission?.url].contains { $0?.host == step.end.host && $0?.path == step.end.path }
  }
}
