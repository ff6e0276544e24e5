internal import Clockwork
internal import Fetch
internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// Sends one request of an `http` or `flow` task and returns the response. The request passes through the `FetchLayer`s
/// (middleware for caching, cookies, authentication and so on) that it needs, in a fixed order.
///
/// The HTTP client then applies the credential scope and the per-host rate limits to the request and to each redirect.
struct Fetcher {
  let context: TaskContext
  /// The cookies and other state that related requests share. If nil, a request keeps cookies only across its own
  /// redirects.
  var visit: Visit?
  /// Whether the response is saved as a file. If so, a redirect to a login page fails, so that the login page does not
  /// replace the file.
  var isSaved = false
  /// If set, records whether the request and its redirects went to private addresses.
  var addressLog: AddressLog?
  /// Set if an earlier task was redirected to the request's URL.
  var redirectSource: RedirectSource?
  /// The request's access to the response cache. The owner of this fetcher caches the response after accepting it.
  var cache: CachedFetch?
  /// Whether the submitter declared the request safe to repeat, on its task or on its step of a flow.
  var declaredRepeatable: Bool?
  /// Set if the request is a flow's write.
  var write: FlowWrite?

  init(
    context: TaskContext, visit: Visit? = nil, isSaved: Bool = false, addressLog: AddressLog? = nil,
    cache: CachedFetch? = nil
  ) {
    self.context = context
    self.visit = visit
    self.isSaved = isSaved
    self.addressLog = addressLog
    self.cache = cache
    declaredRepeatable = context.run.shared.declaredRepeatable
  }

  /// Returns the response, or throws if its status is not one that the request expects.
  ///
  /// A suspended task keeps this function's async frame, so all synchronous work is in functions that are never
  /// inlined.
  func response(to request: FetchRequest, into sink: any BodySink) async throws -> HTTPClientResponse {
    var outgoing = HTTPClientRequest(request.target.url)
    prepare(&outgoing, for: request)
    let upload = request.fileBody == nil ? nil : try await attachFiles(of: request, to: &outgoing)
    let response: HTTPClientResponse
    do { response = try await layers(for: request).send(&outgoing, into: sink) } catch {
      throw failure(of: request, error, upload)
    }
    guard request.expected.contains(response.status) else { throw await failure(of: request, unexpected: response) }
    if response.wasRedirected { try checkLoginRedirect(of: request, response) }
    return response
  }

  /// Works in place, because returning the request would copy it.
  @inline(never)
  private func prepare(_ outgoing: inout HTTPClientRequest, for request: FetchRequest) {
    outgoing.configure(for: request)
    outgoing.cookies = CookieJar()
    outgoing.isIdempotent = declaredRepeatable
    outgoing.addressLog = addressLog
    outgoing.redirectSource = redirectSource
    // `pass` is the attempt's connection to the node's rate limiter. An expected 429 or 503 must not cause a pause.
    context.run.shared.pass?.obeysRetryAfter = !request.expected.contains(429) && !request.expected.contains(503)
    context.run.shared.pass?.willFetch(request)
    if request.method == "POST" { checkRedirects(of: request, in: &outgoing) }
  }

  @inline(never)
  private func attachFiles(of request: FetchRequest, to outgoing: inout HTTPClientRequest) async throws -> FileUpload? {
    guard let body = request.fileBody else { return nil }
    return try await FileUpload.attach(body, to: &outgoing, context)
  }

  /// Converts an error of the HTTP client into a task failure. Other errors are returned unchanged.
  @inline(never)
  private func failure(of request: FetchRequest, _ error: any Error, _ upload: FileUpload?) -> any Error {
    guard let error = error as? HTTPClientError else { return error }
    return upload?.cause(of: error) ?? FetchFailure.of(error, request, hasTimedOut: context.cancellation == .timeout)
  }

  /// Returns the failure for a status that the request does not expect, after informing the cache and the rate limiter.
  @inline(never)
  private func failure(of request: FetchRequest, unexpected response: HTTPClientResponse) async -> any Error {
    await cache?.saveFailure()
    // The rate limiter may ask for a request to a known good URL, to distinguish a broken page from a host outage.
    await checkHealth(after: request)
    return FetchFailure.unexpected(response, request)
  }

  /// Fails or warns if the request was redirected to a login page.
  @inline(never)
  private func checkLoginRedirect(of request: FetchRequest, _ response: HTTPClientResponse) throws {
    // A flow may follow a redirect to a login page on purpose, but the login page must never be saved as the file.
    guard visit?.acceptsLoginPage != true || isSaved else { return }
    try LoginRedirect(request, endedAt: response.url, status: response.status, masks: context.run.shared.masks)?
      .report(isSaved: isSaved, to: context.run.shared)
  }

  /// Builds the chain of layers, from the innermost to the outermost.
  @inline(never)
  private func layers(for request: FetchRequest) -> any FetchLayer {
    var layer: any FetchLayer = Transport(context: context, write: write)
    if let directory = context.runner.checkedSite?.directory {
      layer = DirectoryLayer(directory: directory, context: context, next: layer)
    }
    // `otherSite` is set if the request checks a link that leads outside the crawl.
    if let (origin, crawl) = visit?.otherSite {
      layer = OtherSiteLayer(origin: origin, crawl: crawl, context: context, next: layer)
    }
    if case .oauth2(let credentials) = request.authorization {
      let source = context.runner.tokens.source(for: OAuthClient(credentials: credentials))
      layer = OAuthLayer(source: source, context: context, next: layer)
    }
    if let login = request.login {
      layer = LoginLayer(login: login, originalRequest: request, visit: visit, context: context, next: layer)
    }
    let crawlCookies = visit?.cookies as? CrawlCookies
    if let crawlCookies {
      layer = LocaleLayer(cookies: crawlCookies, context: context, next: layer)
    }
    if let cookies = visit?.cookies ?? request.login.map(CookieJar.init) {
      // `refill` names the start URLs to request again if this node lacks their cookies.
      layer = CookieLayer(cookies: cookies, refill: visit?.refill, context: context, next: layer)
    }
    if let page = visit?.referrer { layer = ReferrerLayer(page: page, masks: context.run.shared.masks, next: layer) }
    if let cache {
      layer = CacheLayer(
        fetch: cache, taskRequest: request, refill: visit?.refill, cookies: crawlCookies, context: context, next: layer)
    }
    return layer
  }

  /// Detects a redirect that turns a POST into a GET although the server may not have performed the write.
  @inline(never)
  private func checkRedirects(of write: FetchRequest, in outgoing: inout HTTPClientRequest) {
    // The HTTP client calls this before it follows such a redirect. Returning a message fails the request.
    outgoing.redirectToGetVeto = { [attempt = context.run.shared] status, source, target in
      switch WriteRedirect(write, status: status, from: source, to: target) {
      case .performed: break
      case .doubtful(let warning): attempt.warn(.check(.redirectedWrite), warning)
      case .notPerformed(let failure): return failure.message
      }
      return nil
    }
  }
}

extension HTTPClientRequest {
  /// Sets the fields in place, because an initializer would copy both requests.
  mutating func configure(for request: borrowing FetchRequest) {
    method = request.method
    headers = request.headers
    if let bytes = request.body { body = .bytes(bytes) }
    timeout = request.timeout
    idleTimeout = request.idleTimeout
    maxBodyBytes = request.maxBodyBytes
    followsRedirects = request.followsRedirects
    maxRedirects = request.maxRedirects
    proxy = request.proxy
    verifiesTLS = request.verifiesTLS
    hasStrictCredentialScope = request.hasStrictScope
    forbidsPrivateAddresses = request.forbidsPrivateAddresses
    staysPublic = request.staysPublic
    caBundle = request.caCertificates
    clientCertificate = request.clientCertificate
    if let wanted = request.version { version = wanted == .http1 ? .http1 : .http2 }
    let scheme = request.authorization
    if case .digest(let user, let password) = scheme {
      digestCredentials = Credentials(user: user, password: password)
    }
    let expected = request.expected
    isErrorStatus = { !expected.contains($0) }
  }
}

extension URLRules {
  /// Validates and normalizes URLs with the HTTP client's own parsers.
  static let client = URLRules(
    target: { text throws(URLParseError) in
      let url = try WebURL(text)
      return URLTarget(url: url.text, host: url.authority)
    }, proxy: { text throws(URLParseError) in try ProxyURL(text).text })
}
