internal import Clockwork
internal import Crawl
internal import Fetch
internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// Determines whether a login is still valid after a suspicious response (a `LoginDenial`), such as a 401, a 404 or a
/// redirect to a login page. Such a response may mean that the session has expired, or only that this one page is
/// forbidden or missing.
///
/// To find out, the verifier sends probes, which are requests for pages that opened earlier, such as the landing page
/// on which the login ended. A probe is sent as a member (with the login's cookies) or as a guest (without them). If
/// the page opens for the member but not for the guest, the login is valid. If both are denied in the same way, it has
/// expired.
struct LoginVerifier {
  /// The state of the login: `lost` if the session has expired, `alive` if it is still valid, and `unknown` if the
  /// probes proved neither.
  enum Verdict {
    case lost, alive, unknown
    /// A page that might have settled the question gave no usable response.
    case unavailable
    /// Only one page suggests that the login is lost, and that page may be a single-use URL.
    case doubtful
  }

  /// A page to probe.
  private struct Page: Equatable {
    let url: String
    /// Whether the page can be opened repeatedly. A login may end on a single-use page, so a 404 from such a page
    /// proves nothing.
    var opensAgain = true
  }

  private static let maxRedirects = 5

  let login: LoginCookies
  /// The task's own request.
  let originalRequest: FetchRequest
  /// A page that this job has already read: either the referrer of the request, or the first page of its paginated
  /// listing.
  let earlierPage: String?
  /// Other pages that the crawl has recently read on this node. They are probed after a 404, if the landing page and
  /// `earlierPage` prove nothing.
  let openedPages: OpenedPages?
  let context: TaskContext
  /// The remaining middleware, through which probes are sent.
  let next: any FetchLayer
  /// When the suspicious response arrived. Probes that began earlier cannot show whether the login is still valid.
  let suspectedAt: Instant

  /// Whether a GET of the URL is likely to be harmless.
  static func mayRequest(_ url: String) -> Bool {
    !Redactor.hasMask(url) && CrawlURL(url).map { !ActionLink.matches($0) } == true
  }

  /// Probes pages until one of them shows the state of the login.
  ///
  /// - Parameter request: the request that got the suspicious response.
  func verdict(on denial: LoginDenial, to request: HTTPClientRequest) async throws -> Verdict {
    let isNotFound = denial.kind == .missing
    let pages = pages(for: request, isNotFound: isNotFound)
    let recentURLs =
      isNotFound ? (openedPages?.candidates ?? []).filter { url in !pages.contains { $0.url == url } } : []
    var verdict = Verdict.unknown
    for page in pages {
      // `needsProof` asks for an extra guest probe, which shows that the page is not public. Without it, a valid login
      // is reported as `unknown` instead of `alive`. After a 404, `alive` serves only to avoid further probes, so the
      // proof is skipped for the last page unless `openedPages` may supply more. After any other denial, it is skipped
      // only for an `ordinary` one, such as a 403 that fails the task anyway.
      let needsProof = isNotFound ? page != pages.last || openedPages != nil : denial.kind != .ordinary
      switch try await check(of: page, like: request, isNotFound: isNotFound, needsProof: needsProof) {
      case .alive: return .alive
      case .lost: return .lost
      case .unavailable: verdict = .unavailable
      case .unknown, .doubtful: break
      }
    }
    // Any of these pages may have been deleted or be single-use, so a later page can overrule an earlier one.
    for url in recentURLs where Self.mayRequest(url, like: request) {
      switch try await check(of: Page(url: url), like: request, isNotFound: true, needsProof: true) {
      case .alive: return .alive
      case .lost:
        // One page alone is only `doubtful`, unless it is known to need the login. A second page confirms the loss.
        verdict = [.doubtful, .lost].contains(verdict) || openedPages?.hasMembersOnlyPage == true ? .lost : .doubtful
      case .unavailable, .unknown, .doubtful: break
      }
    }
    return verdict
  }

  /// Probes one page and returns what that page shows about the login.
  ///
  /// - Parameters:
  ///   - isNotFound: whether the suspicious response was a 404.
  ///   - needsProof: whether to also probe an accessible page as a guest, which is required for the verdict `alive`.
  private func check(of page: Page, like request: HTTPClientRequest, isNotFound: Bool, needsProof: Bool)
    async throws -> Verdict
  {
    func guest(since suspectedAt: Instant?) async throws -> ProbeOutcome? {
      try await outcome(of: page, like: request, asGuest: true, since: suspectedAt)
    }
    // A public page proves nothing.
    if isNotFound, needsProof, try await guest(since: nil)?.isAccessible == true {
      openedPages?.recordPublic(page.url)
      return .unknown
    }
    guard let member = try await outcome(of: page, like: request, asGuest: false, since: suspectedAt) else {
      return .unavailable
    }
    if member.isAccessible, needsProof, try await guest(since: nil)?.isDenied == true {
      openedPages?.recordMembersOnly(page.url)
      return .alive
    }
    // A `conventional` denial is a 401 or a redirect to a login page.
    if member.denial == .conventional { return .lost }
    // The page proves nothing unless the member is denied. A 404 does not count if the page may be single-use.
    guard member.isDenied, member.status != 404 || page.opensAgain else { return .unknown }
    // The first page of a listing may always have redirected, as from `?page=1` to the bare path.
    if isNotFound, page.url != login.landingURL, member.wasRedirected, member.status < 300 { return .unknown }
    // A page that has moved also redirects. The login counts as lost only if members and guests get the same response.
    guard let guest = try await guest(since: suspectedAt) else { return .unavailable }
    return guest.isDenied && member.status == guest.status && member.finalURLHash == guest.finalURLHash
      ? .lost : .unknown
  }

  /// Returns the pages to probe first: the landing page, and then `earlierPage`. After a 404, the landing page is
  /// included only if it is known to open repeatedly.
  private func pages(for request: HTTPClientRequest, isNotFound: Bool) -> [Page] {
    var pages = earlierPage.map { [Page(url: $0)] } ?? []
    if let url = login.landingURL, url != earlierPage, login.landingOpensAgain || !isNotFound {
      pages.insert(Page(url: url, opensAgain: login.landingOpensAgain), at: 0)
    }
    return pages.filter { Self.mayRequest($0.url, like: request) }
  }

  /// Whether the URL is safe to probe. A probe carries the headers of `request`, so it must go to the same origin.
  private static func mayRequest(_ url: String, like request: HTTPClientRequest) -> Bool {
    mayRequest(url) && ParsedURL(url)?.origin == ParsedURL(request.url)?.origin
  }

  /// Sends a probe, or reuses the probe of another task. Returns nil if there is no response, or if the status is 429
  /// or 5xx.
  ///
  /// - Parameter suspectedAt: the earliest start time of a reusable probe, or nil if a probe of any age is acceptable.
  private func outcome(of page: Page, like request: HTTPClientRequest, asGuest: Bool, since suspectedAt: Instant?)
    async throws -> ProbeOutcome?
  {
    var probe = request.sideRequest(for: page.url)
    probe.followsRedirects = true
    probe.maxRedirects = Self.maxRedirects
    probe.maxBodyBytes = PasswordField.maxSearchedBytes
    probe.hasStrictCredentialScope = true
    if asGuest { probe.cookies = CookieJar() }
    let text = ([page.url] + probe.headers.all.flatMap { [$0.name, $0.value] }).joined(separator: "\n")
    let key = LoginProbes.Key(login: login.identity, request: OnceKey(text.utf8), isGuest: asGuest)
    let probes = context.run.shared.batch?.caches.cookieJars.loginProbes ?? LoginProbes()
    // Waits while another task is sending the same probe. This task then either shares that outcome or sends the probe
    // itself.
    let claim = try await context.poll {
      let claim = probes.claim(key, since: suspectedAt)
      return claim == .inFlight ? nil : claim
    }
    if case .shared(let outcome) = claim { return outcome }
    var result: LoginProbes.Result?
    defer { probes.release(key, with: result) }
    let start = MonotonicClock.now
    let response = try await next.sendSideRequest(probe, into: BufferSink(reading: .pages), context).response
    result = (start, response.flatMap { outcome(of: $0, to: probe) })
    return result?.outcome
  }

  /// Reduces a probe's response to the facts that `check` compares. Returns nil for a 429 or 5xx.
  private func outcome(of response: HTTPClientResponse, to probe: HTTPClientRequest) -> ProbeOutcome? {
    guard !CookieLayer.isTransient(response.status) else { return nil }
    // A password field is evidence only on the landing page, the only page that is known to have none while logged in.
    let hasForm = probe.url == login.landingURL && PasswordField.isIn(response)
    return ProbeOutcome(
      status: response.status, finalURLHash: OnceKey(response.url.prefix { $0 != "?" }.utf8),
      denial: (LoginDenial(probe, like: originalRequest, response) ?? (hasForm ? .passwordField : nil))?.kind,
      wasRedirected: response.wasRedirected)
  }
}

extension LoginDenial {
  /// Returns nil if the response does not suggest that the login is lost.
  ///
  /// - Parameter originalRequest: the task's own request, from which `sent` differs at most in its URL and method.
  init?(_ sent: HTTPClientRequest, like originalRequest: FetchRequest, _ response: HTTPClientResponse) {
    var request = originalRequest
    request.target.url = sent.url
    request.method = sent.method
    let location = response.status / 100 == 3 ? response.headers["location"] : nil
    self.init(
      request, status: response.status, finalURL: response.url, redirects: Int(response.redirects), location: location)
  }
}
