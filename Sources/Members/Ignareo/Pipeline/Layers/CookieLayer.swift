internal import Clockwork
internal import Fetch
internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// Middleware that attaches the cookies of a flow (multi-request task), crawl or paginated listing to a request.
///
/// A crawl's first pages (its start URLs) often set cookies that later pages need. Each node has its own cookie jar,
/// and a start URL may have been fetched on another node. So if this node's jar lacks those cookies, one task claims
/// the start URL and requests it again, which fills the jar. The other tasks wait for that request.
struct CookieLayer: FetchLayer {
  /// The start URLs from which a shared jar must get its cookies.
  struct Refill: Sendable {
    let jar: SharedCookieJar
    /// The start URLs that set cookies, in the order in which they are requested.
    var urls: [String] = []
    /// Start URLs that had not responded when this task was dispatched. They are requested only if the task's own
    /// response suggests a missing cookie, and the task's request is then repeated.
    var pendingURLs: [String] = []
    /// Start URLs that responded with a 304 that omitted their cookies. They are downloaded in full only if the task's
    /// own response is new to the cache.
    var revalidatedURLs: [String] = []
    /// The request's own URL, if that is a start URL.
    var ownURL: String?

    /// Whether the jar has all the cookies, so that the request can be sent with no further steps.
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

  /// The slow path, which fills the jar first. Never inlined, so that its copies of the request do not enlarge the
  /// async frames of the fast path.
  @inline(never)
  private func send(_ request: inout HTTPClientRequest, into sink: any BodySink, _ refill: Refill) async throws
    -> HTTPClientResponse
  {
    let jar = refill.jar
    var fillError: String?
    for url in refill.urls where url != refill.ownURL {
      fillError = try await fill(jar, from: url, like: request) ?? fillError
    }
    // This request is for a start URL, so its own response can fill the jar.
    if let url = refill.ownURL, jar.claim(url, at: MonotonicClock.now) == .granted {
      // A nil outcome leaves the URL for another task to claim.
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
    if let fillError { try report(fillError, despite: response) }
    guard !pending.isEmpty, Self.mayLackCookie(response) else { return response }
    for url in pending { _ = try await fill(jar, from: url, like: request) }
    // Repeating the request can help only if some response has set a cookie.
    return jar.hasReceived ? try await next.send(&request, into: sink) : response
  }

  /// Reports that the jar could not be filled. If the response suggests a missing cookie and the task has attempts
  /// left, this throws so that the task is retried. In all other cases it adds a warning.
  private func report(_ fillError: String, despite response: HTTPClientResponse) throws(TaskFailure) {
    if Self.mayLackCookie(response), context.run.shared.attemptsLeft > 0 { throw TaskFailure.badResponse(fillError) }
    context.run.shared.warn(.missingCookies, "\(fillError); pages that need them may be missing")
  }

  /// Whether the response suggests a missing cookie: a 401, a 403, or a redirect within the same origin.
  static func mayLackCookie(_ response: HTTPClientResponse) -> Bool {
    guard response.status / 100 == 3, let source = ParsedURL(response.url) else {
      return response.status == 401 || response.status == 403
    }
    return response.headers["location"].flatMap { ParsedURL($0, base: source) }?.hasSameOrigin(as: source) == true
  }

  /// Waits until no other task is requesting `url`. A result of `granted` means that this task must request it.
  private func claim(_ url: String, in jar: SharedCookieJar) async throws -> SharedCookieJar.Claim {
    try await context.poll {
      let claim = jar.claim(url, at: MonotonicClock.now)
      return claim == .inProgress ? nil : claim
    }
  }

  /// Requests a start URL to get its cookies, unless another task has already done so.
  ///
  /// - Returns: the reason why the jar still lacks the URL's cookies, or nil on success.
  private func fill(_ jar: SharedCookieJar, from url: String, like originalRequest: HTTPClientRequest) async throws
    -> String?
  {
    switch try await claim(url, in: jar) {
    case .granted: break
    case .failed(let fillError, _): return fillError
    case .filled, .inProgress: return nil
    }
    var request = originalRequest.sideRequest(for: url)
    var outcome = SharedCookieJar.Claim?.none
    request.cookies = jar
    defer { jar.release(url, as: outcome) }
    let start = MonotonicClock.now
    let (response, failure) = try await next.sendSideRequest(request, into: BufferSink(reading: .headsOnly), context)
    if let response, !Self.isTransient(response.status) {
      outcome = .filled
      return nil
    }
    let cause = response.map { "status \($0.status)" } ?? failure ?? "no response"
    let fillError = "this node could not get the cookies of \(URLTarget.forDisplay(url)): \(cause)"
    // Back off for four times the request's duration, so that tasks spend at most a fifth of their time on a broken
    // start URL.
    let now = MonotonicClock.now
    outcome = .failed(fillError, until: now + max(TaskContext.longestPollPause, (now - start) * 4))
    return fillError
  }

  /// Whether a later request may get a better response than this status.
  static func isTransient(_ status: Int) -> Bool { status >= 500 || status == 429 }
}
