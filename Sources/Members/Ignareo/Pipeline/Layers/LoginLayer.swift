internal import Crawl
internal import Fetch
internal import HTTP
internal import Messages
internal import Net

/// Watches the responses to a request with `cookies`. It keeps the session out of the result, and pauses the batch when
/// the login is lost, so that the task runs again with the next one.
///
/// A site responds alike to a lost login and to a page that the account may not read. The layer tells them apart by
/// requesting a witness: a page that the login has opened before.
struct LoginLayer: FetchLayer {
  private static let witnessRedirects = 5

  let login: LoginCookies
  let model: FetchRequest
  let visit: Visit?
  let context: TaskContext
  let next: any FetchLayer

  func send(_ request: inout HTTPClientRequest, into sink: any BodySink) async throws -> HTTPClientResponse {
    let (cookies, recorder) = (request.cookies, CookieRecorder(request.cookies))
    request.cookies = recorder
    defer {
      request.cookies = cookies
      maskRenewedCookies(among: recorder.pairs)
    }
    var response = try await next.send(&request, into: sink)
    if visit?.readsCookies != true { Self.hideCookieValues(in: &response.head.headers) }
    guard !model.ignoredChecks.has(.loginPage), let denial = denial(of: request, response, mayShowForm: true),
      try await isLost(after: denial, of: request)
    else { return response }
    let cause =
      "the login was lost: \(request.method) \(URLTarget.forPeople(request.url)) \(denial.cause). The same command "
      + "logs in again; if it stops here again, the account may not read this page"
    var failure = TaskFailure(
      .httpStatus, CheckFailure([.loginPage], cause).message, isRetryable: false,
      mayHaveTakenEffect: !denial.hadNoEffect && !HTTPMethod.isSafe(request.method))
    (failure.answer, failure.pausesBatch) = (TaskFailure.Answer(url: response.url, status: response.status), true)
    throw failure
  }

  /// - Parameter mayShowForm: whether a password field counts. The landing page is the only one known to have none.
  private func denial(of request: HTTPClientRequest, _ response: HTTPClientResponse, mayShowForm: Bool) -> LoginDenial?
  {
    var asked = model
    (asked.target.url, asked.method) = (request.url, request.method)
    let location = response.status / 100 == 3 ? response.headers["location"] : nil
    return LoginDenial(
      asked, status: response.status, end: response.url, redirects: Int(response.redirects), location: location)
      ?? (mayShowForm && login.landingURL != nil && PasswordField.isIn(response) ? .passwordField : nil)
  }

  // MARK: Witnesses

  private func isLost(after denial: LoginDenial, of request: HTTPClientRequest) async throws -> Bool {
    for url in witnesses(of: request) {
      var probe = request.sideRequest(for: url)
      (probe.followsRedirects, probe.maxRedirects) = (true, Self.witnessRedirects)
      (probe.maxBodyBytes, probe.hasStrictScope) = (PasswordField.searchedBytes, true)
      guard let isDenied = try await isDenied(probe) else { continue }
      if isDenied { return true }
      guard denial.isConventional else { continue }
      // A public page proves nothing.
      probe.cookies = CookieJar()
      if try await self.isDenied(probe) == true { return false }
    }
    return denial.isConventional
  }

  /// They get the request's headers, so they must have its origin.
  private func witnesses(of request: HTTPClientRequest) -> [String] {
    let linking = model.isPage || visit?.referrer == login.landingURL ? nil : visit?.referrer
    let origin = ParsedURL(request.url)?.origin
    return [login.landingURL, linking].compactMap(\.self).filter { text in
      !Redactor.hasMask(text) && CrawlURL(text).map { $0.origin == origin && !ActionLink.matches($0) } == true
    }
  }

  /// Nil if the response says neither.
  private func isDenied(_ probe: HTTPClientRequest) async throws -> Bool? {
    var probe = probe
    do {
      let response = try await next.send(&probe, into: BufferSink(reading: .pages))
      if denial(of: probe, response, mayShowForm: probe.url == login.landingURL) != nil { return true }
      return response.status < 300 ? false : nil
    } catch is HTTPClientError { return nil }
  }

  // MARK: Secrets

  /// The batch's secrets mask only the values that the login began with.
  private func maskRenewedCookies(among pairs: Set<String>) {
    let renewed = pairs.compactMap { pair -> String? in
      let parts = Array(pair.utf8).split(separator: UInt8(ascii: "="), maxSplits: 1)
      guard parts.count == 2, !login.cookies.contains(where: { $0.value == parts[1] }),
        LoginCookies.isCredential(name: parts[0], value: parts[1])
      else { return nil }
      return String(decoding: parts[1], as: UTF8.self)
    }
    if !renewed.isEmpty { context.run.shared.masks.append(SecretMask(renewed)) }
  }

  /// Covers the cookies that are too short or too plain to be masked in text.
  private static func hideCookieValues(in headers: inout HTTPHeaders) {
    let names = headers.values("set-cookie").map { $0.prefix { $0 != "=" && $0 != ";" } }
    if !names.isEmpty { headers.remove("set-cookie") }
    for name in names { headers.add("Set-Cookie", "\(name)=\(Redactor.mask)") }
  }
}
