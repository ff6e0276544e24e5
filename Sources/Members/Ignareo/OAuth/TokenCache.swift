internal import Synchronization

/// A node's cache of OAuth 2 tokens. All tasks that use the same OAuth client, on any event loop, share one token and
/// one token request.
final class TokenCache: Sendable {
  private static let capacity = 10_000

  private let sources = Mutex<[OAuthClient: TokenSource]>([:])

  func source(for client: OAuthClient) -> TokenSource {
    sources.withLock { sources in
      if let source = sources[client] { return source }
      if sources.count >= Self.capacity { sources.remove(at: sources.startIndex) }
      let source = TokenSource(client)
      sources[client] = source
      return source
    }
  }
}
