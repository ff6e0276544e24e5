internal import Clockwork
internal import Fetch
internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// Request in, response out. Requests of `http` and `flow` pass the `FetchLayer`s that they need, in a fixed order.
/// The client then applies the credential scope and the host gate to each hop.
struct Fetcher {
  let context: TaskContext
  /// Without one, a request keeps cookies only across its own redirects.
  var visit: Visit?
  /// The response becomes a file, which a login page must not replace.
  var isSaved = false
  var addressLog: AddressLog?

  /// A response with an expected status.
  func response(to request: FetchRequest, into sink: any BodySink) async throws -> HTTPClientResponse {
    var outgoing = HTTPClientRequest(request.target.url)
    outgoing.configure(for: request)
    (outgoing.cookies, outgoing.addressLog) = (CookieJar(), addressLog)
    context.run.shared.pass?.obeysRetryAfter = !request.expected.contains(429) && !request.expected.contains(503)
    context.run.shared.pass?.willFetch(request)
    if request.method == "POST" { checkRedirects(of: request, in: &outgoing) }
    var upload: FileUpload?
    if let body = request.fileBody { upload = try await FileUpload.attach(body, to: &outgoing, context) }
    let response: HTTPClientResponse
    do {
      if visit == nil, request.authorization == nil, request.login == nil {
        response = try await Transport(context: context).send(&outgoing, into: sink)
      } else {
        response = try await layers(for: request).send(&outgoing, into: sink)
      }
    } catch let error as HTTPClientError {
      throw upload?.cause(of: error) ?? FetchFailure.of(error, request, hasTimedOut: context.cancellation == .timeout)
    }
    guard request.expected.contains(response.status) else {
      await checkHealth(after: request)
      throw FetchFailure.unexpected(response, request)
    }
    if response.wasRedirected, visit?.acceptsLoginPage != true || isSaved {
      try LoginRedirect(request, endedAt: response.url, status: response.status, masks: context.run.shared.masks)?
        .report(isSaved: isSaved, to: context.run.shared)
    }
    return response
  }

  /// From the innermost layer to the outermost.
  @inline(never)
  private func layers(for request: FetchRequest) -> any FetchLayer {
    var layer: any FetchLayer = Transport(context: context)
    if case .oauth2(let credentials) = request.authorization {
      let source = context.runner.tokens.source(for: OAuthClient(credentials: credentials))
      layer = OAuthLayer(source: source, context: context, next: layer)
    }
    if let login = request.login {
      layer = LoginLayer(login: login, model: request, visit: visit, context: context, next: layer)
    }
    if let cookies = visit?.cookies as? CrawlCookies {
      layer = LocaleLayer(cookies: cookies, context: context, next: layer)
    }
    if let cookies = visit?.cookies ?? request.login.map(CookieJar.init) {
      layer = CookieLayer(cookies: cookies, refill: visit?.refill, context: context, next: layer)
    }
    if let page = visit?.referrer { layer = ReferrerLayer(page: page, masks: context.run.shared.masks, next: layer) }
    return layer
  }

  @inline(never)
  private func checkRedirects(of write: FetchRequest, in outgoing: inout HTTPClientRequest) {
    outgoing.objectionToGet = { [attempt = context.run.shared] status, source, target in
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
    (method, headers) = (request.method, request.headers)
    if let bytes = request.body { body = .bytes(bytes) }
    (timeout, idleTimeout, maxBodyBytes) = (request.timeout, request.idleTimeout, request.maxBodyBytes)
    (followsRedirects, maxRedirects) = (request.followsRedirects, request.maxRedirects)
    (proxy, verifiesTLS, hasStrictScope) = (request.proxy, request.verifiesTLS, request.hasStrictScope)
    forbidsPrivateAddresses = request.forbidsPrivateAddresses
    (authorities, clientCertificate) = (request.authorities, request.clientCertificate)
    if let wanted = request.version { version = wanted == .http1 ? .http1 : .http2 }
    let scheme = request.authorization
    if case .digest(let user, let password) = scheme {
      digest = Credentials(user: user, password: password)
    }
    let expected = request.expected
    isError = { !expected.contains($0) }
  }
}

extension URLRules {
  static let client = URLRules(
    target: { text throws(URLFlaw) in
      let url = try WebURL(text)
      return URLTarget(url: url.text, host: url.authority)
    }, proxy: { text throws(URLFlaw) in try ProxyURL(text).text })
}
