internal import Clockwork
internal import Fetch
internal import Messages
internal import Net

/// Reads a request's baseline: the response that the cache held for the request before the current job (one run of a
/// batch) began. Change detection compares the new response with the baseline. Every call blocks on file I/O.
final class Baseline: Sendable {
  /// The hash of the request's source (its secrets and proxy), as cache entries store it.
  let source: String
  private let cache: ResponseCache
  private let key: CacheKey
  /// The time at which the job began.
  private let jobStart: Timestamp

  init(in cache: ResponseCache, for key: CacheKey, jobStart: Timestamp, source: String) {
    self.source = source
    self.cache = cache
    self.key = key
    self.jobStart = jobStart
  }

  /// Returns the baseline, or nil if the cache had no response before the job began.
  func version() throws -> CacheEntry.Version? { try cache.entry(for: key)?.baseline(forJobSince: jobStart) }

  /// Whether the resource of another request existed before the job began, according to the cache.
  func hasExisted(_ request: FetchRequest, masks: [SecretMask]) throws -> Bool {
    let key = CacheKey(request, isStatusOnly: false, masks: masks)
    return try cache.entry(for: key)?.baseline(forJobSince: jobStart)?.response.exists == true
  }
}
