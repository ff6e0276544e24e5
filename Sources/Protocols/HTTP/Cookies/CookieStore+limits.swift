import Clockwork

/// The size limits and eviction policy of the cookie store. The limits on the number of cookies match those of
/// browsers.
extension CookieStore {
  /// A limit on the number of cookies. When the count exceeds `maximum`, cookies are evicted until `afterEviction` are
  /// left, so that the next insertions need no eviction.
  private struct Limit {
    let maximum: Int
    let afterEviction: Int

    static let perDomain = Limit(maximum: 180, afterEviction: 150)
    static let total = Limit(maximum: 3300, afterEviction: 3000)
  }

  /// The maximum size of a `Cookie` request header. If a request's cookies do not all fit, those with the shortest
  /// paths are omitted first.
  ///
  /// The limit is well above the 8 to 16 KiB that servers typically accept, because a server that sets more than that
  /// also expects to get it back.
  static let maxFieldBytes = 64 * 1024

  /// Evicts cookies if the per-domain or total limit is exceeded. Call it after adding a cookie to `domains[index]`.
  mutating func enforceLimits(at index: Int, _ now: Timestamp) {
    if domains[index].entries.count > Limit.perDomain.maximum {
      // Secure cookies are evicted last, so that a network attacker cannot evict them by injecting many cookies into
      // plain HTTP responses.
      evict(index..<index + 1, to: .perDomain, evictsSecureLast: true, now)
    }
    if count > Limit.total.maximum { evict(0..<domains.count, to: .total, evictsSecureLast: false, now) }
  }

  /// A cookie's position in the eviction order; the lowest rank is evicted first. Ranks are compared by
  /// `isEvictedLast`, then by the last access, then by creation order.
  private struct EvictionRank: Comparable {
    /// Whether the cookie is evicted only after all cookies without this flag.
    let isEvictedLast: Bool
    let lastAccessed: UInt64
    let created: UInt64

    init(_ entry: CookieDomain.Entry, evictsSecureLast: Bool) {
      isEvictedLast = evictsSecureLast && entry.isSecure
      lastAccessed = entry.lastAccessed
      created = entry.created
    }

    static func < (left: EvictionRank, right: EvictionRank) -> Bool {
      if left.isEvictedLast != right.isEvictedLast { return right.isEvictedLast }
      return (left.lastAccessed, left.created) < (right.lastAccessed, right.created)
    }
  }

  /// Removes the expired cookies of `domains[indices]`. If these domains together still hold more than `limit.maximum`
  /// cookies, evicts in `EvictionRank` order until `limit.afterEviction` are left. Domains without cookies are removed
  /// too, which invalidates indices into `domains`.
  private mutating func evict(_ indices: Range<Int>, to limit: Limit, evictsSecureLast: Bool, _ now: Timestamp) {
    var ranks: [EvictionRank] = []
    for index in indices {
      domains[index].removeAll { $0.expiresAt <= now }
      ranks += domains[index].entries.map { EvictionRank($0, evictsSecureLast: evictsSecureLast) }
    }
    if ranks.count > limit.maximum {
      ranks.sort()
      let lowestKeptRank = ranks[ranks.count - limit.afterEviction]
      for index in indices {
        domains[index].removeAll { EvictionRank($0, evictsSecureLast: evictsSecureLast) < lowestKeptRank }
      }
    }
    domains.removeAll(where: \.entries.isEmpty)
    count = domains.reduce(0) { $0 + $1.entries.count }
  }
}
