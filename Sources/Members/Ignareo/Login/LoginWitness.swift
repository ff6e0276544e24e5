internal import Crawl
internal import Fetch
internal import HTTP
internal import Messages
internal import Net

/// Finds out whether a login still works, by requesting pages that it has opened before.
struct LoginWitness {
  enum Finding { case lost, alive, unknown }

  /// How a site has responded to a witness.
  private struct Outcome {
    let status: Int
    /// Without its query, which may differ for each redirect.
    let end: Substring
    let denial: LoginDenial?
    let wasRedirected: Bool

    var isOpen: Bool { status < 300 && denial == nil && !wasRedirected }
    var isTurnedAway: Bool { denial != nil || wasRedirected }
  }

  private static let redirects = 5

  let login: LoginCookies
  let model: FetchRequest
  /// The page that linked to the request.
  let referrer: String?
  let context: TaskContext
  let next: any FetchLayer

  /// - Parameter needsProof: false spares a request, and leaves a login that works `unknown`.
  func finding(after request: HTTPClientRequest, needsProof: Bool) async throws -> Finding {
    for url in urls(for: request) {
      var probe = request.sideRequest(for: url)
      (probe.followsRedirects, probe.maxRedirects) = (true, Self.redirects)
      (probe.maxBodyBytes, probe.hasStrictScope) = (PasswordField.searchedBytes, true)
      guard let member = try await outcome(of: probe), needsProof || !member.isOpen else { continue }
      if member.denial?.kind == .conventional { return .lost }
      // A public page proves nothing, and neither does one that has moved.
      probe.cookies = CookieJar()
      guard let guest = try await outcome(of: probe), guest.isTurnedAway else { continue }
      if member.isOpen { return .alive }
      if member.isTurnedAway, (member.status, member.end) == (guest.status, guest.end) { return .lost }
    }
    return .unknown
  }

  /// They get the request's headers, so they must have its origin. A page of a listing may advance a cursor.
  private func urls(for request: HTTPClientRequest) -> [String] {
    let linking = model.isPage || referrer == login.landingURL ? nil : referrer
    let origin = ParsedURL(request.url)?.origin
    return [login.landingURL, linking].compactMap(\.self).filter { text in
      !Redactor.hasMask(text) && CrawlURL(text).map { $0.origin == origin && !ActionLink.matches($0) } == true
    }
  }

  /// Nil without a response.
  private func outcome(of probe: HTTPClientRequest) async throws -> Outcome? {
    guard let response = try await next.sendAside(probe, into: BufferSink(reading: .pages), context).response else {
      return nil
    }
    // The landing page is the only one that is known to have no password field.
    let hasForm = probe.url == login.landingURL && PasswordField.isIn(response)
    return Outcome(
      status: response.status, end: response.url.prefix { $0 != "?" },
      denial: LoginDenial(probe, like: model, response) ?? (hasForm ? .passwordField : nil),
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
