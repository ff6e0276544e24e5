internal import Clockwork
internal import Fetch
internal import Flow
internal import Gate
internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// Builds the `TaskFailure` for a failed HTTP request. The message names the cause, the request and, if known, a fix.
enum FetchFailure {
  /// Converts an error of the HTTP client. Returns `CancellationError` if the request was cancelled for a reason other
  /// than the timeout.
  ///
  /// - Parameter hasTimedOut: whether the attempt's timeout has expired, which cancels its transfers.
  static func of(_ error: HTTPClientError, _ request: FetchRequest, hasTimedOut: Bool) -> any Error {
    if var failure = TaskFailure(error) {
      failure.message += "\(fix(for: error).map { "; \($0)" } ?? "") (\(request.summary))"
      return failure
    }
    guard hasTimedOut else { return CancellationError() }
    let host = error.host.isEmpty ? request.host : error.host
    let cause =
      error.isKnownUnprocessed
      ? "no request had been sent to \(host) when the attempt's timeout_s expired: no connection was made"
      : "\(host) had not sent a complete response when the attempt's timeout_s expired"
    var failure = TaskFailure(.timeout, "\(cause) (\(request.summary))", mayHaveTakenEffect: !error.isKnownUnprocessed)
    failure.hadResponse = error.response != nil
    return failure
  }

  /// Returns the failure for a response with a status that the request does not expect.
  static func unexpected(_ response: HTTPClientResponse, _ request: FetchRequest) -> TaskFailure {
    let requested = URLTarget.forDisplay(request.url)
    let final = URLTarget.forDisplay(response.url)
    let redirect = requested == final ? "" : ", redirected to \(final)"
    let isProxy = response.status == 407 && request.proxy != nil
    let host = isProxy ? "the proxy" : (try? WebURL(response.url))?.authority ?? request.host
    let advice = RetryAdvice(
      status: response.status, headers: response.headers, body: response.body, now: WallClock.now)
    let text = BodyText.read(response.body, type: response.headers.firstValue("content-type")) ?? []
    let excerpt = PageText.excerpt(of: text)
    var failure = TaskFailure(
      .httpStatus,
      "\(host) responded \(response.status) to \(request.summary)\(redirect)"
        + "\(excerpt.isEmpty ? "" : ": '\(excerpt)'"); expected \(request.expected.text)"
        + hint(response, request),
      isRetryable: advice.isRetryable, mayHaveTakenEffect: advice.mayHaveExecuted || response.wasRedirected)
    failure.answer = TaskFailure.Answer(url: response.url, status: response.status)
    failure.retryAfter = advice.delay
    failure.isAccessDenied = advice.isAccessDenied
    if !text.isEmpty { failure.responseText = String(decoding: text, as: UTF8.self) }
    return failure
  }

  private static func fix(for error: HTTPClientError) -> String? {
    switch error.code {
    case .tls where error.certificate == .server: "to trust it, pass its CA as ca, or set verify_tls to false"
    case .tls where error.certificate == .client: "set client_cert"
    case .tooLarge: "raise max_body_bytes"
    case .tooManyRedirects: "raise max_redirects"
    case .badURL where !error.isKnownUnprocessed: "with follow_redirects false, the redirect response is the result"
    default: nil
    }
  }

  /// Returns advice about credentials to append to the message for a 401 or 403, or an empty string.
  private static func hint(_ response: HTTPClientResponse, _ request: FetchRequest) -> String {
    guard response.status == 401 || response.status == 403 else { return "" }
    if request.authorization != nil || !request.headers.isEmpty, let source = ParsedURL(request.url),
      let target = ParsedURL(response.url), !CredentialScope.extends(from: source, to: target)
    {
      return "; credentials do not follow a redirect to another origin: if you trust that one, use its URL"
    }
    guard response.status == 401, request.authorization == nil, !request.headers.contains("authorization") else {
      return ""
    }
    let schemes = AuthChallenge.all(in: response.headers).map(\.name).filter { Authorization.schemes.contains($0) }
    return schemes.isEmpty
      ? "" : "; the server requires authentication; set auth.\(schemes.joined(separator: " or auth."))"
  }
}
