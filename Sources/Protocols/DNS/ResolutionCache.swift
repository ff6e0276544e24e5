import Clockwork

/// A cache of lookup results, positive and negative, keyed by host name. Entries expire with their TTL. When the cache
/// is full, the older half is evicted.
struct ResolutionCache {
  private struct Entry {
    let result: Result<[IPBytes], LookupFailure>
    let expiry: Instant
  }

  /// The newer of the cache's two generations, which receives all insertions. When it reaches half of
  /// `DNSLimits.maxCacheEntries`, `older` is discarded and this generation becomes `older`.
  private var recent: [String: Entry] = [:]
  private var older: [String: Entry] = [:]

  /// Returns the cached result with its remaining TTL, or nil if there is none or it has expired.
  func resolution(of host: String, at now: Instant) -> Resolution? {
    guard let entry = recent[host] ?? older[host], now < entry.expiry else { return nil }
    return Resolution(entry.result, ttl: entry.expiry - now)
  }

  mutating func insert(_ resolution: Resolution, for host: String, at now: Instant) {
    if case .failure(.exhausted) = resolution.result { return }
    if recent.count >= DNSLimits.maxCacheEntries / 2 {
      older = recent
      recent = [:]
    }
    recent[host] = Entry(result: resolution.result, expiry: now + resolution.ttl)
  }
}
