internal import Clockwork
internal import Fetch
internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// Middleware for a request that uses a login (the `cookies` argument). It redacts the session cookies from the result.
/// If the login has expired, it pauses the batch, so that the task runs again after the next login.
struct LoginLayer: FetchLayer {
  let login: LoginCookies
  /// The task's own request.
  let originalRequest: FetchRequest
  /// The state that this request shares with related requests, such as its referrer and its crawl or paginated listing.
  let visit: Visit?
  let context: TaskContext
  let next: any FetchLayer

  func send(_ request: inout HTTPClientRequest, into sink: any BodySink) async throws -> HTTPClientResponse {
    let cookies = request.cookies
    let recorder = CookieRecorder(request.cookies)
    request.cookies = recorder
    defer {
      request.cookies = cookies
      maskRenewedCookies(among: recorder.pairs)
    }
    var response = try await next.send(&request, into: sink)
    if visit?.readsCookies != true { Self.hideCookieValues(in: &response.head.headers) }
    if !originalRequest.ignoredChecks.has(.loginPage) { try await check(response, to: request, with: cookies) }
    return response
  }

  /// Throws or warns if the response shows that the login has expired. A site may respond the same way to an expired
  /// login and to a page that the account may not read, so `LoginVerifier` requests other pages to distinguish the two.
  private func check(_ response: HTTPClientResponse, to request: HTTPClientRequest, with cookies: (any CookieSource)?)
    async throws
  {
    // A denial is a sign of an expired login, such as a 401, a redirect to a login page or a password field.
    let headDenial = LoginDenial(request, like: originalRequest, response)
    let hasPasswordField = headDenial == nil && !login.hasFormEverywhere && PasswordField.isIn(response)
    guard let denial = hasPasswordField ? .passwordField : headDenial ?? notFound(response, with: cookies) else {
      // Remember the pages that opened normally, so that a later check can request them again.
      if response.head.isPage || response.status == 304, !response.wasRedirected { openedPages?.add(request.url) }
      return warnIfSentBack(response, request)
    }
    let verifier = LoginVerifier(
      login: login, originalRequest: originalRequest, earlierPage: hasPasswordField ? nil : earlierPage(for: denial),
      openedPages: openedPages,
      context: context, next: next, suspectedAt: MonotonicClock.now)
    let event = "\(request.method) \(URLTarget.forDisplay(request.url)) \(denial.cause)"
    // The verdict is the state of the login: `alive`, `lost`, `unknown` (the other pages proved nothing), `unavailable`
    // (they gave no usable response) or `doubtful` (only one page suggests an expired login).
    //
    // The denial's kind describes this response: `conventional` (a 401 or a redirect to a login page), `suspicious`
    // (possibly not the requested page), `ordinary` (a 403, or a write that leads to the home page) or `missing` (a
    // 404).
    switch (try await verifier.verdict(on: denial, to: request), denial.kind) {
    case (.alive, _), (.unknown, .missing), (.unknown, .ordinary), (.unavailable, .ordinary): break
    case (.unavailable, .missing):
      let cause = "\(event), and no page responded that shows whether the login still works"
      let shared = context.run.shared
      if request.method == "GET", request.isIdempotent != false, shared.attemptsLeft > 0 {
        throw TaskFailure.badResponse(cause)
      }
      shared.warn(.check(.loginPage), cause)
    case (.unknown, .suspicious), (.unavailable, .suspicious), (.doubtful, _):
      let fix = "to have that checked, end the login's flow with a GET of a page that only members see"
      context.run.shared.warn(.check(.loginPage), "\(event), so the login may be lost; \(fix)")
    case (.lost, _), (_, .conventional):
      let cause =
        "the login was lost: \(event). If that happens at the same page after a new login, leave out that page, or a "
        + "link that logs out"
      var failure = TaskFailure(
        .httpStatus, CheckFailure([.loginPage], cause).message, isRetryable: false,
        mayHaveTakenEffect: !denial.hadNoEffect && !HTTPMethod.isSafe(request.method))
      failure.answer = TaskFailure.Answer(url: response.url, status: response.status)
      failure.pausesBatch = true
      throw failure
    }
  }

  /// Returns a denial for a 404 that would count as a success, because some sites respond with 404 after a login
  /// expires.
  private func notFound(_ response: HTTPClientResponse, with cookies: (any CookieSource)?) -> LoginDenial? {
    guard response.status == 404, visit?.traversal != nil || originalRequest.acceptsRemoval,
      originalRequest.expected.contains(404)
    else {
      return nil
    }
    // `LocaleLayer` is about to repeat this request with locale cookies. Checking now would be unreliable, because the
    // referrer may need those cookies too.
    return (cookies as? CrawlCookies)?.reservedNeed == .proven ? nil : .notFound
  }

  /// The crawl's record of the pages that opened normally. Nil outside a crawl.
  private var openedPages: OpenedPages? { if case .crawl(let pages) = visit?.traversal { pages } else { nil } }

  /// Returns a page that opened earlier, which can be requested again to check the login.
  private func earlierPage(for denial: LoginDenial) -> String? {
    guard case .listing(let firstPage) = visit?.traversal else { return visit?.referrer }
    return denial.kind == .missing ? firstPage : nil
  }

  /// Warns if the request was redirected to the page on which the login ended. A site that still requires a second
  /// factor redirects every request back to that step.
  private func warnIfSentBack(_ response: HTTPClientResponse, _ request: HTTPClientRequest) {
    guard response.wasRedirected, request.method == "GET", response.url == login.landingURL else { return }
    let url = URLTarget.forDisplay(request.url)
    let landing = URLTarget.forDisplay(response.url)
    context.run.shared.warn(
      .check(.loginPage), "GET \(url) was redirected to \(landing), where the login ended; it may lack a step")
  }

  /// Redacts session cookies that the site has renewed. The batch's secrets cover only the login's initial cookie
  /// values.
  private func maskRenewedCookies(among pairs: Set<String>) {
    let renewed = pairs.compactMap { pair -> String? in
      let parts = Array(pair.utf8).split(separator: UInt8(ascii: "="), maxSplits: 1)
      guard parts.count == 2, login.isRenewedToken(name: parts[0], value: parts[1]) else { return nil }
      return String(decoding: parts[1], as: UTF8.self)
    }
    if !renewed.isEmpty { context.run.shared.addMask(SecretMask(renewed)) }
  }

  /// Redacts all `Set-Cookie` values, including those that are too short or too common to be redacted by text matching.
  private static func hideCookieValues(in headers: inout HTTPHeaders) {
    let names = headers.values("set-cookie").map { $0.prefix { $0 != "=" && $0 != ";" } }
    if !names.isEmpty { headers.remove("set-cookie") }
    for name in names { headers.add("Set-Cookie", "\(name)=\(Redactor.mask)") }
  }
}
