internal import HTTP
internal import Net

/// Middleware that repeats a crawl's request with locale cookies, if the page cannot be read without them.
///
/// A crawl may follow a link such as "switch to French", which sets a cookie for a language, country or currency.
/// Sending that cookie would change all later pages, so the crawl sets it aside in `ReservedCookies`. Some pages,
/// however, respond with a 404, a 401, a 403 or a redirect unless they get one of these reserved cookies.
struct LocaleLayer: FetchLayer {
  let cookies: CrawlCookies
  let context: TaskContext
  let next: any FetchLayer

  func send(_ request: inout HTTPClientRequest, into sink: any BodySink) async throws -> HTTPClientResponse {
    let response = try await next.send(&request, into: sink)
    guard response.status == 404 || CookieLayer.mayLackCookie(response) else { return response }
    return try await retry(&request, after: response, into: sink)
  }

  /// Never inlined, so that its copies of the request do not enlarge the async frames of the fast path.
  @inline(never)
  private func retry(_ request: inout HTTPClientRequest, after response: HTTPClientResponse, into sink: any BodySink)
    async throws -> HTTPClientResponse
  {
    // `need` is `unlikely`, `possible` or `proven`, depending on the evidence that the site requires the reserved
    // cookies.
    guard case let need = cookies.reservedNeed, need != .unlikely else { return response }
    // Most such responses are dead links and ordinary redirects, whose results must not depend on a locale. So until
    // the site is known to need the cookies, test them in a separate request first.
    if need == .possible {
      var side = request.sideRequest(for: request.url)
      side.cookies = cookies.withReserved()
      let probe = try await next.sendSideRequest(side, into: BufferSink(reading: .headsOnly), context)
      let helped = probe.response.map { $0.status / 100 == 2 } ?? false
      cookies.recordProbe(helped: helped)
      guard helped else { return response }
    }
    cookies.addReserved()
    return try await next.send(&request, into: sink)
  }
}
