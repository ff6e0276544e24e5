internal import Clockwork
internal import Fetch
internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// Request in, response out. Requests of `http` and `flow` pass these layers in order: cookies, OAuth 2, tracing,
/// and then, for each hop, the credential scope and the host gate. A `Session` shares only `transfer`.
struct Fetcher {
  let context: TaskContext
  /// The session's. Without one, a request keeps cookies only across its own redirects.
  var cookies: CookieJar?
  /// The response becomes a file, which a login page must not replace.
  var isSaved = false
  var addressLog: AddressLog?

  /// The layers that a `Session` shares with tasks. The attempt observes the transfer, which gives it the secrets.
  @inline(__always)
  static func transfer(for request: consuming HTTPClientRequest, in attempt: TaskRun.Shared) -> HTTPTransfer {
    if let trace = attempt.trace, !request.headers.contains(TraceParent.field) {
      request.headers.add(TraceParent.field, trace.next(.random(in: 1 ... .max)))
    }
    request.acceptsCompression = request.headers.acceptCompression
    (request.gate, request.lookupGroup) = (attempt.pass, attempt.pass?.group ?? 0)
    request.isIdempotent = attempt.saysRepeatable
    if case .none = request.body {} else { request.requiresWholeBody = true }
    return attempt.runner.client.transfer(for: request, observer: attempt)
  }

  /// A response with an expected status.
  func response(to request: FetchRequest, into sink: any BodySink) async throws -> HTTPClientResponse {
    var outgoing = HTTPClientRequest(request.target.url)
    outgoing.configure(for: request)
    (outgoing.cookies, outgoing.addressLog) = (cookies ?? CookieJar(), addressLog)
    context.run.shared.pass?.obeysRetryAfter = !request.expected.contains(429) && !request.expected.contains(503)
    context.run.shared.pass?.willFetch(request)
    if request.method == "POST" { checkRedirects(of: request, in: &outgoing) }
    var upload: FileUpload?
    if let body = request.fileBody { upload = try await FileUpload.attach(body, to: &outgoing, context) }
    let response: HTTPClientResponse
    do {
      if case .oauth2(let credentials) = request.authorization {
        response = try await context.runner.tokens.authorize(
          outgoing, as: OAuthClient(credentials: credentials), context
        ) {
          var authorized = $0
          return try await send(&authorized, into: sink)
        }
      } else {
        response = try await send(&outgoing, into: sink)
      }
    } catch let error as HTTPClientError {
      throw upload?.cause(of: error) ?? FetchFailure.of(error, request, hasTimedOut: context.cancellation == .timeout)
    }
    guard request.expected.contains(response.status) else {
      await checkHealth(after: request)
      throw FetchFailure.unexpected(response, request)
    }
    // A flow may follow that redirect in order to log in.
    if response.wasRedirected, cookies == nil || isSaved {
      try LoginRedirect(request, endedAt: response.url, status: response.status, masks: context.run.shared.masks)?
        .report(isSaved: isSaved, to: context.run.shared)
    }
    return response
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

  private func send(_ request: inout HTTPClientRequest, into sink: any BodySink) async throws -> HTTPClientResponse {
    let (attempt, pass) = (context.run.shared, context.run.shared.pass)
    request.notBefore = attempt.startTime
    var transfer: HTTPTransfer
    repeat {
      while attempt.whenBegun != nil, let pause = pass?.remainingPause {
        pass?.noteHold(.backoff)
        try await context.sleep(pause)
      }
      pass?.isWithdrawn = false
      transfer = Self.transfer(for: request, in: attempt)
      transfer.sink = sink
      await context.runner.client.run(transfer)
    } while pass?.isWithdrawn == true && context.cancellation == nil
    if let late = transfer.lateness {
      attempt.startTime = nil
      attempt.remarks.recordLateness(late)
    }
    return try transfer.takeResponse()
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
