internal import Synchronization

/// A node's OAuth 2 tokens. All tasks of a client, on all loops, share one token and one request for it.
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
