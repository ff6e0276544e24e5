internal import Clockwork
internal import Crawl
internal import Fetch
internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// Finds out whether a login still works, by requesting pages that it has opened before.
struct LoginWitness {
  enum Finding {
    case lost, alive, unknown
    /// A page that might have decided it gave no usable response.
    case unavailable
  }

  private struct Page: Equatable {
    let url: String
    /// A login may end on a page that opens only once, whose 404 says nothing.
    var opensAgain = true
  }

  private static let redirects = 5

  let login: LoginCookies
  let model: FetchRequest
  /// A page that this job has read: the one that linked to the request, or the first of its listing.
  let earlierPage: String?
  let probes: LoginProbes
  let context: TaskContext
  let next: any FetchLayer
  private let doubt = MonotonicClock.now

  init(login: LoginCookies, model: FetchRequest, earlierPage: String?, context: TaskContext, next: any FetchLayer) {
    self.login = login
    self.model = model
    self.earlierPage = earlierPage
    self.context = context
    self.next = next
    probes = context.run.shared.batch?.cookieJars.loginProbes ?? LoginProbes()
  }

  /// Whether a GET of the URL is likely to be harmless.
  static func mayRequest(_ url: String) -> Bool {
    !Redactor.hasMask(url) && CrawlURL(url).map { !ActionLink.matches($0) } == true
  }

  func finding(on denial: LoginDenial, to request: HTTPClientRequest) async throws -> Finding {
    let pages = pages(for: request, isMissing: denial.kind == .missing)
    var finding = Finding.unknown
    for page in pages {
      func guest(since doubt: Instant?) async throws -> ProbeOutcome? {
        try await outcome(of: page, like: request, asGuest: true, since: doubt)
      }
      // Without a proof, a login that works stays `unknown`. After a 404, a proof only spares the remaining pages.
      let needsProof = denial.kind == .missing ? page != pages.last : denial.kind != .ordinary
      // A public page proves nothing.
      if denial.kind == .missing, needsProof, try await guest(since: nil)?.isOpen == true { continue }
      guard let member = try await outcome(of: page, like: request, asGuest: false, since: doubt) else {
        finding = .unavailable
        continue
      }
      if member.isOpen, needsProof, try await guest(since: nil)?.isTurnedAway == true { return .alive }
      if member.denial == .conventional { return .lost }
      guard member.isTurnedAway, member.status != 404 || page.opensAgain else { continue }
      // The first page of a listing may always have redirected, as from `?page=1` to the bare path.
      if denial.kind == .missing, page.url == earlierPage, member.wasRedirected, member.status < 300 { continue }
      // A page that has moved may still lead members elsewhere than guests.
      guard let guest = try await guest(since: doubt) else {
        finding = .unavailable
        continue
      }
      if guest.isTurnedAway, member.status == guest.status, member.end == guest.end { return .lost }
    }
    return finding
  }

  /// They get the request's headers, so they must have its origin.
  private func pages(for request: HTTPClientRequest, isMissing: Bool) -> [Page] {
    var pages = earlierPage.map { [Page(url: $0)] } ?? []
    if let url = login.landingURL, url != earlierPage, login.landingOpensAgain || !isMissing {
      pages.insert(Page(url: url, opensAgain: login.landingOpensAgain), at: 0)
    }
    let origin = ParsedURL(request.url)?.origin
    return pages.filter { Self.mayRequest($0.url) && ParsedURL($0.url)?.origin == origin }
  }

  /// Nil without a response, and while the site is overloaded or broken.
  ///
  /// - Parameter doubt: nil if a response of any age will do.
  private func outcome(of page: Page, like request: HTTPClientRequest, asGuest: Bool, since doubt: Instant?)
    async throws -> ProbeOutcome?
  {
    var probe = request.sideRequest(for: page.url)
    (probe.followsRedirects, probe.maxRedirects) = (true, Self.redirects)
    (probe.maxBodyBytes, probe.hasStrictScope) = (PasswordField.searchedBytes, true)
    if asGuest { probe.cookies = CookieJar() }
    let text = ([page.url] + probe.headers.all.flatMap { [$0.name, $0.value] }).joined(separator: "\n")
    let key = LoginProbes.Key(login: login.identity, request: OnceKey(text.utf8), isGuest: asGuest)
    let claim = try await context.poll {
      let claim = probes.claim(key, since: doubt)
      return claim == .taken ? nil : claim
    }
    if case .shared(let outcome) = claim { return outcome }
    var result: LoginProbes.Result?
    defer { probes.release(key, with: result) }
    let start = MonotonicClock.now
    let response = try await next.sendAside(probe, into: BufferSink(reading: .pages), context).response
    result = (start, response.flatMap { outcome(of: $0, to: probe) })
    return result?.outcome
  }

  private func outcome(of response: HTTPClientResponse, to probe: HTTPClientRequest) -> ProbeOutcome? {
    guard !CookieLayer.isTransient(response.status) else { return nil }
    // The landing page is the only one that is known to have no password field.
    let hasForm = probe.url == login.landingURL && PasswordField.isIn(response)
    return ProbeOutcome(
      status: response.status, end: OnceKey(response.url.prefix { $0 != "?" }.utf8),
      denial: (LoginDenial(probe, like: model, response) ?? (hasForm ? .passwordField : nil))?.kind,
      wasRedirected: response.wasRedirected)
  }
}

extension LoginDenial {
  /// - Parameter model: the task's own request, from which `sent` differs at most in its URL and method.
  init?(_ sent: HTTPClientRequest, like model: FetchRequest, _ response: HTTPClientResponse) {
    var request = model
    (request.target.url, request.method) = (sent.url, sent.method)
    let location = response.status / 100 == 3 ? response.headers["location"] : nil
    self.init(
      request, status: response.status, end: response.url, redirects: Int(response.redirects), location: location)
  }
}
