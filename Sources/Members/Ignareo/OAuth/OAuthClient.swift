internal import Clockwork
internal import Digests
internal import Fetch
internal import Gate
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net

/// Gets tokens with the client credentials grant (RFC 6749, section 4.4).
struct OAuthClient: Hashable, Sendable {
  private static let timeout = Duration.seconds(30)

  let credentials: OAuthCredentials

  /// Requests a token. Some servers expect the credentials in a `Basic` header and others in the body, and a client can
  /// find out which only by trying both.
  ///
  /// - Parameters:
  ///   - apiRequest: a request to the API, whose proxy and TLS settings apply.
  ///   - inBody: whether to send the credentials in the body. If nil, the header is tried first, and then the body.
  func requestToken(
    like apiRequest: HTTPClientRequest, inBody: Bool?, with client: HTTPClient
  ) async throws(TaskFailure) -> BearerToken {
    let sentAt = MonotonicClock.now
    let response: HTTPClientResponse
    do { response = try await client.fetch(request(like: apiRequest, inBody: inBody ?? false)) } catch {
      let cause = TaskFailure(error) ?? TaskFailure(.connect, error.message)
      var failure = TaskFailure(
        cause.code, "the OAuth 2 token request failed: \(cause.message)", isRetryable: cause.isRetryable,
        mayHaveTakenEffect: false)
      failure.isForbiddenTarget = cause.isForbiddenTarget
      throw failure
    }
    if let token = BearerToken(response, sentAt: sentAt, hadCredentialsInBody: inBody ?? false) { return token }
    let firstFailure = refusal(response)
    // Try the body only if this was the first try with the header, and the server rejected it permanently.
    guard inBody == nil, (400...403).contains(response.status), !firstFailure.isRetryable else { throw firstFailure }
    do { return try await requestToken(like: apiRequest, inBody: true, with: client) } catch {
      // If the server accepts only `Basic`, its first response named the real cause, such as a missing audience.
      throw error.isAccessDenied && error.message.contains("invalid_client") ? firstFailure : error
    }
  }

  private func request(like apiRequest: HTTPClientRequest, inBody: Bool) -> HTTPClientRequest {
    let url = credentials.url
    let id = credentials.id
    let secret = credentials.secret
    let scope = credentials.scope
    var form = credentials.parameters.map { (name: $0.name, value: $0.value) }
    if !form.contains(where: { $0.name == "grant_type" }) { form.insert(("grant_type", "client_credentials"), at: 0) }
    if let scope { form.append(("scope", scope)) }
    var headers: HTTPHeaders = ["Content-Type": "application/x-www-form-urlencoded", "Accept": "application/json"]
    if inBody {
      form += [(name: "client_id", value: id), (name: "client_secret", value: secret)]
    } else {
      let pair = "\(PercentEncoding.encoded(id)):\(PercentEncoding.encoded(secret))"
      headers["Authorization"] = "Basic \(Base64.encode(Array(pair.utf8)))"
    }
    var request = HTTPClientRequest(url, method: "POST", headers: headers, body: .bytes(FormBody.bytes(form)))
    request.proxy = apiRequest.proxy
    request.verifiesTLS = apiRequest.verifiesTLS
    request.caBundle = apiRequest.caBundle
    request.clientCertificate = apiRequest.clientCertificate
    request.timeout = Self.timeout
    request.maxBodyBytes = 1 << 20
    request.followsRedirects = false
    request.isIdempotent = true
    return request
  }

  /// Describes a response that has no token. The message quotes only the standard error fields, because other parts of
  /// the body may contain tokens.
  private func refusal(_ response: HTTPClientResponse) -> TaskFailure {
    let url = credentials.url
    let advice = RetryAdvice(status: response.status, headers: response.headers, now: WallClock.now)
    let fields = BearerToken.fields(of: response.body)
    let reason = ["error", "error_description"].compactMap { fields[$0] }.map { ": \($0.prefix(200))" }.joined()
    let isRetryable = advice.isRetryable || fields["error"] == "temporarily_unavailable"
    var failure = TaskFailure(
      .httpStatus,
      "the OAuth 2 token endpoint \(URLTarget.forDisplay(url)) responded \(response.status) without a token\(reason)",
      isRetryable: isRetryable, mayHaveTakenEffect: false)
    failure.answer = TaskFailure.Answer(url: url, status: response.status)
    failure.retryAfter = advice.delay
    failure.isAccessDenied = !isRetryable
    return failure.masked(by: SecretMask([credentials.secret] + credentials.parameters.filter(\.isSecret).map(\.value)))
  }
}
