internal import Clockwork
internal import Fetch
internal import Messages
internal import Net

/// Reads what the cache held for a request before its job began. Every call blocks.
final class Baseline: Sendable {
  private let cache: ResponseCache
  private let key: CacheKey
  private let since: Timestamp

  init(in cache: ResponseCache, for key: CacheKey, since: Timestamp) {
    self.cache = cache
    self.key = key
    self.since = since
  }

  func version() throws -> CacheEntry.Version? { try cache.entry(for: key)?.baseline(forJobSince: since) }

  /// Whether the resource of another request existed then.
  func hasExisted(_ request: FetchRequest, masks: [SecretMask]) throws -> Bool {
    let other = Baseline(in: cache, for: CacheKey(request, isStatusOnly: false, masks: masks), since: since)
    return try other.version()?.response.exists == true
  }
}
