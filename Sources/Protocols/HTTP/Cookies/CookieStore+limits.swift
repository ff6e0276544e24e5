import Clockwork

/// The size limits and eviction policy of the cookie store. The limits on the number of cookies are those of browsers.
extension CookieStore {
  /// A limit on the number of cookies. Exceeding `maximum` evicts down to `afterEviction`, so that the next insertions
  /// need no eviction.
  private struct Limit {
    let maximum: Int
    let afterEviction: Int

    static let perDomain = Limit(maximum: 180, afterEviction: 150)
    static let total = Limit(maximum: 3300, afterEviction: 3000)
  }

  /// The maximum size of a `Cookie` header. Servers typically accept only 8 to 16 KiB. The limit is well above that,
  /// because a server that sets more cookies also expects to get them back. Cookies that do not fit are omitted, those
  /// with the shortest paths first.
  static let maxFieldBytes = 64 * 1024

  /// Enforces the limits after a cookie was added to the domain at index `index`.
  mutating func enforceLimits(at index: Int, _ now: Timestamp) {
    if domains[index].entries.count > Limit.perDomain.maximum {
      // Secure cookies are evicted last, so that a network attacker cannot push them out.
      evict(index..<index + 1, to: .perDomain, evictsSecureLast: true, now)
    }
    if count > Limit.total.maximum { evict(0..<domains.count, to: .total, evictsSecureLast: false, now) }
  }

  /// A cookie's position in the eviction order. The least recently used cookie ranks lowest and is evicted first.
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

  /// Removes expired cookies and then, if the limit is still exceeded, the least recently used ones.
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
