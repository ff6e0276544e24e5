internal import Clockwork
internal import Fetch
internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// Gives a request the cookies of its flow, crawl or listing. On a node whose jar lacks those of the start URLs, one
/// task requests these again while the others wait.
struct CookieLayer: FetchLayer {
  /// How a shared jar gets the cookies of the start URLs.
  struct Refill: Sendable {
    let jar: SharedCookieJar
    /// The start URLs that set cookies, in the order in which they are requested.
    var urls: [String] = []
    /// Start URLs that had not responded when this task was sent. Only a request that seems to lack a cookie waits
    /// for them, and is then repeated.
    var pendingURLs: [String] = []
    /// Start URLs whose 304 has omitted their cookies. Only a response that is new to the cache is worth their bodies.
    var revalidatedURLs: [String] = []
    /// Set if the request is for a start URL itself.
    var ownURL: String?

    var isComplete: Bool { ownURL == nil && urls.allSatisfy(jar.isFilled) && pendingURLs.allSatisfy(jar.isFilled) }
  }

  let cookies: any CookieSource
  let refill: Refill?
  let context: TaskContext
  let next: any FetchLayer

  func send(_ request: inout HTTPClientRequest, into sink: any BodySink) async throws -> HTTPClientResponse {
    request.cookies = cookies
    guard let refill, !refill.isComplete else { return try await next.send(&request, into: sink) }
    return try await send(&request, into: sink, refill)
  }

  /// Not inlined, so that its copies of the request are in no frame of the usual path.
  @inline(never)
  private func send(_ request: inout HTTPClientRequest, into sink: any BodySink, _ refill: Refill) async throws
    -> HTTPClientResponse
  {
    let jar = refill.jar
    var obstacle: String?
    for url in refill.urls where url != refill.ownURL {
      obstacle = try await fill(jar, from: url, like: request) ?? obstacle
    }
    if let url = refill.ownURL, jar.claim(url, at: MonotonicClock.now) == .granted {
      var outcome: SharedCookieJar.Claim?
      defer { jar.release(url, as: outcome) }
      let response = try await next.send(&request, into: sink)
      // A 304 may omit the cookies of the full response.
      let isFull = response.status != 304 || response.headers.contains("set-cookie")
      if isFull, !Self.isTransient(response.status) { outcome = .filled }
      return response
    }
    let pending = refill.pendingURLs.filter { !jar.isFilled(from: $0) }
    let response = try await next.send(&request, into: sink)
    if let obstacle { try report(obstacle, despite: response) }
    guard !pending.isEmpty, Self.mayLackCookie(response) else { return response }
    for url in pending { _ = try await fill(jar, from: url, like: request) }
    return jar.hasReceived ? try await next.send(&request, into: sink) : response
  }

  /// A page that seems to miss the cookies is retried while the task has attempts.
  private func report(_ obstacle: String, despite response: HTTPClientResponse) throws(TaskFailure) {
    if Self.mayLackCookie(response), context.run.shared.attemptsLeft > 0 { throw TaskFailure.badResponse(obstacle) }
    context.run.shared.warn(.missingCookies, "\(obstacle); pages that need them may be missing")
  }

  static func mayLackCookie(_ response: HTTPClientResponse) -> Bool {
    guard response.status / 100 == 3, let source = ParsedURL(response.url) else {
      return response.status == 401 || response.status == 403
    }
    return response.headers["location"].flatMap { ParsedURL($0, base: source) }?.hasSameOrigin(as: source) == true
  }

  private func claim(_ url: String, in jar: SharedCookieJar) async throws -> SharedCookieJar.Claim {
    try await context.poll {
      let claim = jar.claim(url, at: MonotonicClock.now)
      return claim == .taken ? nil : claim
    }
  }

  /// - Returns: why the jar lacks the URL's cookies, if it does.
  private func fill(_ jar: SharedCookieJar, from url: String, like model: HTTPClientRequest) async throws -> String? {
    switch try await claim(url, in: jar) {
    case .granted: break
    case .failed(let obstacle, _): return obstacle
    case .filled, .taken: return nil
    }
    var (request, outcome) = (model.sideRequest(for: url), SharedCookieJar.Claim?.none)
    request.cookies = jar
    defer { jar.release(url, as: outcome) }
    let start = MonotonicClock.now
    let (response, failure) = try await next.sendAside(request, into: BufferSink(reading: .headsOnly), context)
    if let response, !Self.isTransient(response.status) {
      outcome = .filled
      return nil
    }
    let cause = response.map { "status \($0.status)" } ?? failure ?? "no response"
    let obstacle = "this node could not get the cookies of \(URLTarget.forPeople(url)): \(cause)"
    // The tasks then spend at most a fifth of their time on a start URL that is broken.
    let now = MonotonicClock.now
    outcome = .failed(obstacle, until: now + max(TaskContext.longestPollPause, (now - start) * 4))
    return obstacle
  }

  static func isTransient(_ status: Int) -> Bool { status >= 500 || status == 429 }
}
