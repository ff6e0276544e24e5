package import HTTP
package import Messages

/// Tracks the responses of a login flow (a multi-step task that logs in), and decides whether the site has accepted the
/// password.
///
/// Most sites reject a password with status 200 and their form, so the status is no evidence.
package struct LoginTrail: Sendable {
  package struct Step: Sendable {
    let method: String
    let url: ParsedURL
    /// The final URL after redirects.
    let finalURL: ParsedURL
    let wasRedirected: Bool
    let hasPasswordField: Bool
    let changedCookies: Bool

    package init(
      method: String, url: ParsedURL, finalURL: ParsedURL, wasRedirected: Bool, hasPasswordField: Bool,
      changedCookies: Bool
    ) {
      self.method = method
      self.url = url
      self.finalURL = finalURL
      self.wasRedirected = wasRedirected
      self.hasPasswordField = hasPasswordField
      self.changedCookies = changedCookies
    }

    fileprivate var summary: String { "\(method) \(URLTarget.forDisplay(url.text))" }
  }

  package enum Verdict: Equatable, Sendable {
    case accepted
    /// The login may have failed. The text is a warning for the user.
    case doubtful(String)
    case rejected(CheckFailure)
  }

  static let maxFormPages = 8

  /// The pages that the flow has requested or was redirected to, up to the URL of its last write (a request with an
  /// unsafe method, such as POST).
  package private(set) var forms: [ParsedURL] = []
  private var visited: [ParsedURL] = []
  /// The last write, which has sent the password or completed the login.
  private var submission: Step?
  private var latest: Step?

  package init() {}

  package mutating func add(_ step: Step) {
    visit(step.url)
    if !HTTPMethod.isSafe(step.method) {
      submission = step
      forms = visited
    }
    visit(step.finalURL)
    latest = step
  }

  private mutating func visit(_ url: ParsedURL) {
    if visited.count < Self.maxFormPages, !visited.contains(url) { visited.append(url) }
  }

  /// Whether the flow has ended on a page with a password field, for example in the site's header.
  package var endsWithPasswordField: Bool { latest?.hasPasswordField == true }

  /// The URL of the latest response.
  package var referrer: String? { latest?.finalURL.text }

  /// The page that the flow ended on, if a GET of it is likely to be harmless and to need the login.
  package var landing: ParsedURL? {
    guard let latest, latest.method == "GET" || latest.wasRedirected, !latest.hasPasswordField,
      !LoginRedirect.isLoginPage(latest.finalURL), !latest.finalURL.hasCredentials,
      !Sensitivity.mayContainAPIKey(latest.finalURL)
    else { return nil }
    return latest.finalURL.withoutFragment
  }

  package var verdict: Verdict {
    guard let decisive = submission ?? latest else { return .accepted }
    // Judge the request that sent the password, and also the latest request if it was redirected.
    let steps = [decisive] + [latest].compactMap(\.self).filter(\.wasRedirected)
    if let step = steps.first(where: isRejection) {
      let page = URLTarget.forDisplay(step.finalURL.text)
      let cause = "\(step.summary) ended on the login form again (\(page)); check the user name and the password"
      return .rejected(CheckFailure([.loginForm], cause))
    }
    // Most sites renew the session's id at a login, but not all.
    guard !decisive.changedCookies else { return .accepted }
    return .doubtful("\(decisive.summary) set no cookie, so the login may have failed; end the flow with an assert")
  }

  /// Whether the step has ended on the login form again.
  private func isRejection(_ step: Step) -> Bool {
    let hasLoginPath = LoginRedirect.isLoginPage(step.finalURL)
    guard step.hasPasswordField else {
      // A script may build the form, so a page without a password field can be a rejection too. The step must then have
      // been redirected back to one of the flow's login pages, without any change of cookies.
      return hasLoginPath && step.wasRedirected && !step.changedCookies && isFormPage(step)
    }
    // Any other page with a password field may be the account's settings, so it counts only if no cookie has changed.
    return hasLoginPath || isFormPage(step) || !step.changedCookies && submission?.changedCookies != true
  }

  /// Whether the step has ended on one of the pages that led to the last write, or on the URL of that write.
  private func isFormPage(_ step: Step) -> Bool {
    (forms + [submission?.url].compactMap(\.self)).contains {
      $0.host == step.finalURL.host && $0.path == step.finalURL.path
    }
  }
}
