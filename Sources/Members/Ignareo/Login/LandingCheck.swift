internal import Fetch
internal import HTTP
internal import Messages
internal import Net

/// Checks, right after a login, whether its landing page (the page on which the login ended) can be opened a second
/// time.
///
/// Some sites respond with 404 once a session has expired. To distinguish that from a dead link, a task requests the
/// landing page again and sees whether it gets a 404 too. That test is valid only if the landing page is not a
/// single-use URL, which this class finds out.
///
/// Guarded by: the loop of the login's attempt.
final class LandingCheck {
  /// Query parameters and path segments that indicate single sign-on or a one-time login link. Such a URL is not
  /// requested again, because a replay may revoke the session.
  private static let singleUseNames: Set = [
    "code", "state", "ticket", "callback", "sso", "saml", "oauth", "oauth2", "oidc", "auth", "verify", "magic",
  ]
  private static let maxAttempts = 3
  private static let backoff = Duration.seconds(1)

  /// The login's cookies after the page opened a second time, since a site may renew them with each response. Nil if
  /// the page did not open, because a site that refuses the page may also have reset the session cookie.
  private(set) var renewedCookies: [StoredCookie]?
  /// The last request of the login. The check reuses its connection settings and, within the same origin, its headers.
  private let lastRequest: FetchRequest

  init(after request: FetchRequest) { lastRequest = request }

  /// Requests the page, and sets `renewedCookies` if it opens. Retries if there is no response, or after a 429 or 5xx.
  func run(on landing: ParsedURL, cookies: CookieJar, _ context: TaskContext) async throws {
    let names =
      Query((landing.query ?? "").utf8).items.map { $0.name.lowercased() }
      + landing.path.lowercased().split(separator: "/").map(String.init)
    guard LoginVerifier.mayRequest(landing.text), Self.singleUseNames.isDisjoint(with: names) else { return }
    for attempt in 1...Self.maxAttempts {
      if attempt > 1 { try await context.sleep(Self.backoff) }
      let jar = CookieJar()
      for cookie in cookies.cookies { jar.set(cookie) }
      let response = try await Transport(context: context)
        .sendSideRequest(makeProbe(of: landing, jar), into: BufferSink(reading: .pages), context).response
      guard let response, !CookieLayer.isTransient(response.status) else { continue }
      if response.status / 100 == 2, !PasswordField.isIn(response) { renewedCookies = jar.cookies }
      return
    }
    let page = URLTarget.forDisplay(landing.text)
    context.run.shared.warn(
      .check(.loginPage), "\(page) did not respond a second time, so a 404 after a lost login may count as a success")
  }

  private func makeProbe(of landing: ParsedURL, _ jar: CookieJar) -> HTTPClientRequest {
    var baseRequest = lastRequest
    if ParsedURL(baseRequest.url)?.hasSameOrigin(as: landing) != true { baseRequest.removeCredentials() }
    var request = HTTPClientRequest(baseRequest.url)
    request.configure(for: baseRequest)
    var probe = request.sideRequest(for: landing.text)
    probe.cookies = jar
    probe.followsRedirects = false
    probe.maxBodyBytes = PasswordField.maxSearchedBytes
    return probe
  }
}
