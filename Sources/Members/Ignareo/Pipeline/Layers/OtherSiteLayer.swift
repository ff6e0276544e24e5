internal import Clockwork
internal import Crawl
internal import Fetch
internal import HTTP
internal import JSON
internal import Messages
internal import Net

/// Middleware for a crawl's check of a link to an external site. It bounds the time that the site may take, and
/// distinguishes errors that prove a dead link from inconclusive errors.
///
/// A circuit breaker stops requests to an origin after a 429 or several timeouts.
struct OtherSiteLayer: FetchLayer {
  /// The statuses after which the request is repeated as a browser would send it.
  static let repeatedStatuses = [404, 406]
  /// A header that this layer adds to a repeated request's response, with the first status. Unlike a property, it is
  /// kept in the response cache.
  static let firstStatusField = "ignareo-first-status"
  /// The `Accept` header with which a browser follows a link (Fetch Standard, "document `Accept` header value").
  private static let browserAccept = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"

  /// The URL origin (scheme, host and port) of the external site.
  let origin: String
  let crawl: CrawlPlan
  let context: TaskContext
  let next: any FetchLayer

  /// Each batch has its own circuit breaker for each origin. `group` identifies the batch.
  private var breakerKey: CircuitBreakers.Key { .init(batch: context.run.shared.pass?.group ?? 0, origin: origin) }

  func send(_ request: inout HTTPClientRequest, into sink: any BodySink) async throws -> HTTPClientResponse {
    try await waitForAdmission()
    // Time out before the attempt does, because the attempt's timeout would fail the task.
    let timeouts = [request.timeout, context.run.timeout.map { $0 * 0.9 }, CrawlLimits.otherSiteTimeout]
    request.timeout = timeouts.compactMap(\.self).min()
    // `pass` is the attempt's connection to the node's rate limiter. An external site's 429 or outage must not slow
    // down the crawl's own adaptive rate limit.
    context.run.shared.pass?.feedsAdaptiveLimit = false
    var outcome = CircuitBreaker.Outcome.other
    defer { finish(outcome) }
    do {
      let response = try await next.send(&request, into: sink)
      if response.status == 429 { outcome = .rateLimited }
      guard Self.repeatedStatuses.contains(response.status) else { return response }
      // Some sites have a page only for clients that ask for HTML by name. Some APIs refuse exactly those, so the
      // browser's header is not sent first.
      var retry = request.sideRequest(for: request.url)
      retry.headers.remove("accept")
      retry.headers.add("Accept", Self.browserAccept)
      let second = try await next.sendSideRequest(retry, into: sink, context).response
      outcome = second.map { $0.status == 429 ? .rateLimited : .other } ?? .noResponse
      guard var second, second.status / 100 == 2 else { return response }
      second.head.headers.add(Self.firstStatusField, String(response.status))
      return second
    } catch let error as HTTPClientError where error.code != .cancelled && !Self.showsDeadLink(error) {
      if [.timeout, .connect, .dns].contains(error.code) { outcome = .noResponse }
      // If the headers arrived before the error, keep a status that settles the check: a success, a 404 or a 410.
      let status = error.response.map(\.status).flatMap { $0 < 300 || CachedResponse.isMissing(status: $0) ? $0 : nil }
      throw LinkObstacle(cause: error.message, status: status)
    }
  }

  /// Waits until the origin's circuit breaker admits the request. Throws if the crawl has given up on the origin.
  private func waitForAdmission() async throws {
    var cause = crawl.abandonedOrigins[origin]
    if cause == nil {
      let admission = try await context.poll {
        let admission = context.runner.breakers.admit(breakerKey)
        return admission == .busy ? nil : admission
      }
      if case .refused(let breakerCause) = admission { cause = breakerCause }
    }
    guard let cause else { return }
    // An attempt normally begins when its first request is sent. None will be sent, so mark it as begun here.
    context.run.shared.begin()
    throw LinkObstacle(cause: "not requested, because \(cause)")
  }

  /// Reports the outcome to the circuit breaker. If the breaker is open, records the origin in the batch's context (a
  /// JSON object that all tasks of the batch share), so that other nodes skip the origin too.
  private func finish(_ outcome: CircuitBreaker.Outcome) {
    guard let cause = context.runner.breakers.finish(breakerKey, outcome), outcome != .other,
      let members = crawl.contextMembers(abandoning: origin, because: cause)
    else { return }
    try? context.additions().addContextMembers(members)
  }

  /// Whether a browser would fail too. An unknown issuer does not count, because a browser, unlike this client,
  /// downloads a missing intermediate certificate.
  private static func showsDeadLink(_ error: HTTPClientError) -> Bool {
    error.isRefused || error.isUnknownHost || error.certificate == .server && !error.isUnknownIssuer
  }
}
