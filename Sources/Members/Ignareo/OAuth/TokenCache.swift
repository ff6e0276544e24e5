internal import Clockwork
internal import Loop
internal import Messages
internal import Net
internal import Synchronization

/// A node's OAuth 2 tokens. All tasks of a client, on all loops, share one token and one request for it.
final class TokenCache: Sendable {
  private static let capacity = 10_000

  private let sources = Mutex<[OAuthClient: TokenSource]>([:])

  /// Sends a request with the client's token, and once more with a new token after a 401.
  func authorize(
    _ model: HTTPClientRequest, as client: OAuthClient, _ context: TaskContext,
    send: (HTTPClientRequest) async throws -> HTTPClientResponse
  ) async throws -> HTTPClientResponse {
    let (source, runner) = (source(for: client), context.runner)
    var request = model
    let shared = context.run.shared
    let use = TokenUse(try await source.token(like: model, context))
    request.authorization = {
      use.token = source.current(renewingLike: model, on: runner) ?? use.token
      if !shared.masks.contains(use.token.mask) { shared.masks.append(use.token.mask) }
      return use.token.header
    }
    let response = try await send(request)
    let isRefused = response.status == 401
    if isRefused, let pause = source.pause(afterRefusalOf: use.token) { try await context.sleep(pause) }
    guard source.record(use.token, isRefused: isRefused), !response.wasRedirected || model.method == "GET" else {
      return response
    }
    use.token = try await source.token(like: model, context)
    let second = try await send(request)
    if second.status != 401 { _ = source.record(use.token, isRefused: false) }
    return second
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
  var token: BearerToken

  init(_ token: BearerToken) { self.token = token }
}
