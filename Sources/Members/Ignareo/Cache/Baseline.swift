internal import Clockwork
internal import Fetch
internal import Messages
internal import Net

/// Reads what the cache held for a request before its job began. Every call blocks.
final class Baseline: Sendable {
  /// That of the request, as `SourceList` has it.
  let source: String
  private let cache: ResponseCache
  private let key: CacheKey
  private let since: Timestamp

  init(in cache: ResponseCache, for key: CacheKey, since: Timestamp, source: String) {
    self.source = source
    self.cache = cache
    self.key = key
    self.since = since
  }

  func version() throws -> CacheEntry.Version? { try cache.entry(for: key)?.baseline(forJobSince: since) }

  /// Whether the resource of another request existed then.
  func hasExisted(_ request: FetchRequest, masks: [SecretMask]) throws -> Bool {
    let key = CacheKey(request, isStatusOnly: false, masks: masks)
    return try cache.entry(for: key)?.baseline(forJobSince: since)?.response.exists == true
  }
}
