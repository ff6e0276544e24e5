internal import Clockwork
internal import Messages
internal import Net

/// Middleware that sends a request with the OAuth 2 client's token, and retries once with a new token after a 401.
struct OAuthLayer: FetchLayer {
  /// How often a request may be withdrawn because its token expired in a queue. The limit ensures that the request is
  /// eventually sent, even if the queue takes longer than any token lasts.
  private static let maxWithdrawals = 2

  let source: TokenSource
  let context: TaskContext
  let next: any FetchLayer

  func send(_ request: inout HTTPClientRequest, into sink: any BodySink) async throws -> HTTPClientResponse {
    let (response, token) = try await sendWithToken(request, into: sink)
    let isRefused = response.status == 401
    // The pause limits how often rejected tokens are replaced.
    if isRefused, let pause = source.pause(afterRefusalOf: token) { try await context.sleep(pause) }
    // `record` returns whether a new token is worth trying. A redirected request other than a GET is not repeated,
    // because the server may already have acted on it.
    guard source.record(token, isRefused: isRefused), !response.wasRedirected || request.method == "GET" else {
      return response
    }
    let (second, renewed) = try await sendWithToken(request, into: sink)
    if second.status != 401 { _ = source.record(renewed, isRefused: false) }
    return second
  }

  /// Sends the request with a valid token. If the token expires while the request is queued, the request is withdrawn
  /// until there is a new token. Waiting for a 401 is not enough, because some APIs report an expired token with status
  /// 200.
  private func sendWithToken(_ originalRequest: HTTPClientRequest, into sink: any BodySink) async throws
    -> (HTTPClientResponse, BearerToken)
  {
    let source = source
    let runner = context.runner
    let shared = context.run.shared
    var request = originalRequest
    var withdrawalCount = 0
    while true {
      let use = TokenUse(
        try await source.token(like: originalRequest, context), mayWithdraw: withdrawalCount < Self.maxWithdrawals)
      // The HTTP client calls this just before it sends the request. Returning nil withdraws the request.
      request.authorizationProvider = {
        guard use.proceeds(with: source.current(renewingLike: originalRequest, on: runner)) else { return nil }
        if !shared.masks.contains(use.token.mask) { shared.addMask(use.token.mask) }
        return use.token.header
      }
      do {
        let response = try await next.send(&request, into: sink)
        return (response, use.token)
      } catch is HTTPClientError where use.isWithdrawn && context.cancellation == nil { withdrawalCount += 1 }
    }
  }
}

/// The token that a request was last sent with.
///
/// Guarded by: the loop of the request's task.
private final class TokenUse: @unchecked Sendable {
  private(set) var token: BearerToken
  private(set) var isWithdrawn = false
  private var mayWithdraw: Bool

  init(_ token: BearerToken, mayWithdraw: Bool) {
    self.token = token
    self.mayWithdraw = mayWithdraw
  }

  /// Switches to the current token, and returns whether the request may be sent. Only the initial request can be
  /// withdrawn, not a redirect, because by then the server may have acted.
  func proceeds(with current: BearerToken?) -> Bool {
    token = current ?? token
    isWithdrawn = current == nil && mayWithdraw
    mayWithdraw = false
    return !isWithdrawn
  }
}
