internal import Clockwork
internal import Crawl
internal import Digests
internal import Fetch
internal import HTTP
internal import Messages
internal import Net

/// The layer of the HTTP fetch pipeline that applies the response cache. It revalidates a stored response and replays
/// it after a 304. In offline mode, it replays the response without sending a request.
///
/// Each layer wraps the `next` one, like middleware, and a sink receives the response body. This is the outermost
/// layer, so requests that other layers make on their own bypass the cache.
///
/// A slot is a permit under the node's limit on concurrent replays and comparisons with earlier versions of a page.
struct CacheLayer: FetchLayer {
  /// Thrown when a response differs from the cached one, possibly only because the request lacked cookies. A crawl gets
  /// its cookies from its start URLs, and lacks them if those URLs returned a 304 without `Set-Cookie`. The task
  /// catches this error, obtains the cookies and repeats the request.
  struct MissingCookies: Error {}

  /// The request's cache entry, and the response that is recorded for it.
  let fetch: CachedFetch
  /// The task's request, as its arguments specify it.
  let taskRequest: FetchRequest
  /// The start URLs from which the crawl's shared cookie jar must get its cookies.
  let refill: CookieLayer.Refill?
  /// The task's view of its crawl's cookies, or nil if it uses none.
  let cookies: CrawlCookies?
  let context: TaskContext
  let next: any FetchLayer

  func send(_ request: inout HTTPClientRequest, into sink: any BodySink) async throws -> HTTPClientResponse {
    fetch.forgetResponse()
    // A range request bypasses the cache, as does a sink that cannot accept a cached response.
    guard let sink = sink as? any ReplaySink, !request.headers.contains("range") else {
      if fetch.isOffline { throw missError }
      return try await next.send(&request, into: sink)
    }
    if fetch.isOffline {
      // `begin()` starts the attempt's timeout, so the wait for a slot does not count toward it.
      try await fetch.acquireSlot()
      context.run.shared.begin()
      if let response = try await replay(after: nil, into: sink) { return response }
      // Reproduces the block if the original request was refused for targeting a private address.
      if let addresses = request.addressLog, try await fetch.wasRefused() { addresses.recordRefusal() }
      throw missError
    }
    if let stored = fetch.stored, let validators = fetch.validators, hasEnoughBody(stored, for: sink) {
      var conditional = request
      validators.add(to: &conditional.headers)
      let response = try await record(conditional, into: sink)
      guard response.status == 304 else { return response }
      if fetch.isConfirmed(by: response), let replayed = try await replay(after: response, into: sink) {
        return replayed
      }
      // If the 304 could not be used, the request is repeated without validators.
    }
    return try await record(request, into: sink)
  }

  /// The error for a cache miss in offline mode.
  private var missError: TaskFailure {
    let cause =
      fetch.stored == nil ? "is not in the cache for these headers and credentials" : "has no body in the cache"
    return TaskFailure(.rejected, "\(taskRequest.summary) \(cause); run once without --offline", isRetryable: false)
  }

  // MARK: From the network

  /// Sends the request and records the response for the cache. The cache may keep more of the body than the task asks
  /// for, because a later run may need it.
  private func record(_ original: HTTPClientRequest, into sink: any ReplaySink) async throws -> HTTPClientResponse {
    fetch.releaseSlot()
    var request = original
    request.maxBodyBytes = max(taskRequest.maxBodyBytes, CrawlLimits.pageBytes)
    let recorder = RecordingSink(sink, request, readsBody: fetch.purpose == .content)
    // Cookies may be missing if a start URL responded with a 304 without them, and has not been downloaded since.
    let mayLackCookies = refill.map { !$0.revalidatedURLs.allSatisfy($0.jar.isFilled) } == true
    let response: HTTPClientResponse
    do { response = try await next.send(&request, into: recorder) } catch {
      if request.addressLog?.hasRefusal == true { await fetch.saveRefusal() }
      throw error
    }
    guard response.status != 304 else { return response }
    var sha256 = recorder.finishDigest()
    if sha256 == nil, recorder.hasWholeBody(response) {
      let body = response.body
      sha256 = Page.isSmall(response) ? Digest.sha256(body) : try await context.offLoop { Digest.sha256(body) }
    }
    // Language or currency cookies are stored with the response, because a later 304 may omit them.
    let choice = ChoiceMark(cookies?.choicesForChildren ?? [])
    fetch.didReceive(response, keeping: recorder.storedBody(of: response), sha256: sha256, choice: choice?.text)
    if mayLackCookies, fetch.isNewVersion { throw MissingCookies() }
    // Comparing with an earlier version is slow, so it is subject to the same concurrency limit as replays.
    if fetch.needsComparison { try await fetch.acquireSlot() }
    // For an unexpected status, only the first bytes of the body are kept.
    return try trimmed(response, to: taskRequest.expected.contains(response.status) ? recorder.wantedUse : .prefixOnly)
  }

  // MARK: From the cache

  /// Whether the cache has as much of the body as the sink needs.
  private func hasEnoughBody(_ stored: CachedResponse, for sink: any ReplaySink) -> Bool {
    // Only successful content needs a body; a redirect or an error does not.
    guard stored.kind == .content else { return true }
    return switch bodyUse(of: HTTPClientResponse(stored, to: taskRequest, body: []), by: sink) {
    // A sink that keeps the body needs all of it, up to the size limit. A sink that only counts the bytes needs just
    // the full size, which is known if the body was hashed.
    case .kept, .truncated: stored.hasWholeBody || stored.storedBytes >= taskRequest.maxBodyBytes
    case .counted: stored.sha256 != nil
    case .dropped, .prefixOnly: true
    }
  }

  private func bodyUse(of response: HTTPClientResponse, by sink: any ReplaySink) -> HTTPClientRequest.BodyUse {
    taskRequest.expected.contains(response.status) ? sink.use(of: response.head) : .prefixOnly
  }

  /// Replays the stored response into the sink. Returns nil if the body must be requested from the server.
  ///
  /// - Parameter confirmation: the 304 response, or nil in offline mode.
  private func replay(after confirmation: HTTPClientResponse?, into sink: any ReplaySink) async throws
    -> HTTPClientResponse?
  {
    guard let stored = fetch.stored, hasEnoughBody(stored, for: sink) else { return nil }
    try await fetch.acquireSlot()
    let reservation = try await context.reserveBody(stored.storedBytes)
    guard let body = try await fetch.loadStoredBody() else { return nil }
    var response = HTTPClientResponse(stored, to: taskRequest, body: body)
    response.reservation = reservation
    if let confirmation { response.update(by: confirmation) }
    fetch.didReplay(body, after: confirmation)
    if let choice = stored.localeCookies.flatMap(ChoiceMark.init(text:)) { cookies?.restore(choice) }
    guard taskRequest.expected.contains(response.status) else { return try trimmed(response, to: .prefixOnly) }
    guard try await sink.replay(response, isWhole: stored.hasWholeBody) else { return nil }
    return try trimmed(response, to: sink.use(of: response.head))
  }

  /// Trims a response to what the HTTP client would have returned without the cache.
  private func trimmed(_ fullResponse: HTTPClientResponse, to use: HTTPClientRequest.BodyUse) throws(HTTPClientError)
    -> HTTPClientResponse
  {
    var response = fullResponse
    // A 404 or 410 for a resource that existed earlier is reported as a removal, not as a failure.
    if fetch.acceptsRemoval, CachedResponse.isMissing(status: response.status) {
      // Drops the error page's body, because it contains none of the fields that the task extracts.
      response.body = []
      response.bodyBytes = 0
    }
    // `kept` means that the caller needs the whole body, so exceeding the size limit is an error.
    guard use != .kept || response.bodyBytes <= taskRequest.maxBodyBytes else {
      throw HTTPClientError(
        .tooLarge, host: taskRequest.host,
        "\(taskRequest.host): its body is larger than \(taskRequest.maxBodyBytes) bytes",
        isKnownUnprocessed: false, response: HTTPClientError.Response(status: response.status, url: response.url))
    }
    response.truncateBody(for: use, limit: taskRequest.maxBodyBytes)
    return response
  }
}
