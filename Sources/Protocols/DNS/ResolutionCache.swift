import Clockwork

/// Addresses and failures by host, until their TTL ends. When it is full, the older half is evicted.
struct ResolutionCache {
  private struct Entry {
    let result: Result<[IPBytes], LookupFailure>
    let expiry: Instant
  }

  private var recent: [String: Entry] = [:]
  private var older: [String: Entry] = [:]

  /// With the TTL that remains.
  func resolution(of host: String, at now: Instant) -> Resolution? {
    guard let entry = recent[host] ?? older[host], now < entry.expiry else { return nil }
    return Resolution(entry.result, ttl: entry.expiry - now)
  }

  mutating func insert(_ resolution: Resolution, for host: String, at now: Instant) {
    if case .failure(.exhausted) = resolution.result { return }
    if recent.count >= DNSLimits.cacheEntries / 2 { (older, recent) = (recent, [:]) }
    recent[host] = Entry(result: resolution.result, expiry: now + resolution.ttl)
  }
}
