internal import Clockwork
internal import Loop
internal import Messages
internal import Net
internal import Synchronization

/// A node's OAuth 2 tokens. All tasks of a client, on all loops, share one token and one request for it.
final class TokenCache: Sendable {
  private static let capacity = 10_000
  /// A request whose queue takes longer than any token lasts must still be sent.
  private static let withdrawals = 2

  private let sources = Mutex<[OAuthClient: TokenSource]>([:])

  /// Sends a request with the client's token, and once more with a new token after a 401.
  func authorize(
    _ model: HTTPClientRequest, as client: OAuthClient, _ context: TaskContext,
    send: (HTTPClientRequest) async throws -> HTTPClientResponse
  ) async throws -> HTTPClientResponse {
    let source = source(for: client)
    let (response, token) = try await Self.send(model, withTokenOf: source, context, send)
    let isRefused = response.status == 401
    if isRefused, let pause = source.pause(afterRefusalOf: token) { try await context.sleep(pause) }
    guard source.record(token, isRefused: isRefused), !response.wasRedirected || model.method == "GET" else {
      return response
    }
    let (second, renewed) = try await Self.send(model, withTokenOf: source, context, send)
    if second.status != 401 { _ = source.record(renewed, isRefused: false) }
    return second
  }

  /// A request whose token expired in a queue is withdrawn until there is a new one: some APIs report an expired token
  /// with status 200.
  private static func send(
    _ model: HTTPClientRequest, withTokenOf source: TokenSource, _ context: TaskContext,
    _ send: (HTTPClientRequest) async throws -> HTTPClientResponse
  ) async throws -> (HTTPClientResponse, BearerToken) {
    let (runner, shared) = (context.runner, context.run.shared)
    var (request, withdrawn) = (model, 0)
    while true {
      let use = TokenUse(try await source.token(like: model, context), mayWithdraw: withdrawn < withdrawals)
      request.authorization = {
        guard use.proceeds(with: source.current(renewingLike: model, on: runner)) else { return nil }
        if !shared.masks.contains(use.token.mask) { shared.masks.append(use.token.mask) }
        return use.token.header
      }
      do {
        let response = try await send(request)
        return (response, use.token)
      } catch is HTTPClientError where use.isWithdrawn && context.cancellation == nil { withdrawn += 1 }
    }
  }

  private func source(for client: OAuthClient) -> TokenSource {
    sources.withLock { sources in
      if let source = sources[client] { return source }
      if sources.count >= Self.capacity { sources.remove(at: sources.startIndex) }
      let source = TokenSource(client)
      sources[client] = source
      return source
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

  init(_ token: BearerToken, mayWithdraw: Bool) { (self.token, self.mayWithdraw) = (token, mayWithdraw) }

  /// Only the first hop can be withdrawn. After it, the server may have acted.
  func proceeds(with current: BearerToken?) -> Bool {
    (token, isWithdrawn, mayWithdraw) = (current ?? token, current == nil && mayWithdraw, false)
    return !isWithdrawn
  }
}
