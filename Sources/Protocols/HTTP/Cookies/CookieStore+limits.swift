import Clockwork

/// The size limits and eviction policy of the cookie store. The limits on the number of cookies are those of browsers.
extension CookieStore {
  /// A limit on the number of cookies. Exceeding `most` evicts down to `kept`, so that the next insertions need no
  /// eviction.
  private struct Limit {
    let most: Int
    let kept: Int

    static let ofDomain = Limit(most: 180, kept: 150)
    static let ofAll = Limit(most: 3300, kept: 3000)
  }

  /// The maximum size of a `Cookie` header. Servers typically accept 8 to 16 KiB; one that sets more cookies expects
  /// more back, but not this much. Cookies that do not fit are omitted, those with the shortest paths first.
  static let fieldBytes = 64 * 1024

  /// Enforces the limits after a cookie was added to the domain at index `place`.
  mutating func keepLimits(at place: Int, _ now: Timestamp) {
    if domains[place].entries.count > Limit.ofDomain.most {
      // Secure cookies are evicted last, so that a network attacker cannot push them out.
      trim(place..<place + 1, to: .ofDomain, sparesSecure: true, now)
    }
    if count > Limit.ofAll.most { trim(0..<domains.count, to: .ofAll, sparesSecure: false, now) }
  }

  /// A cookie's position in the eviction order. The least recently used cookie ranks lowest and is evicted first.
  private struct Rank: Comparable {
    let isSpared: Bool
    let used: UInt64
    let created: UInt64

    init(_ entry: CookieDomain.Entry, sparesSecure: Bool) {
      (isSpared, used, created) = (sparesSecure && entry.isSecure, entry.used, entry.created)
    }

    static func < (left: Rank, right: Rank) -> Bool {
      if left.isSpared != right.isSpared { return right.isSpared }
      return (left.used, left.created) < (right.used, right.created)
    }
  }

  /// Removes expired cookies and then, if the limit is still exceeded, the least recently used ones.
  private mutating func trim(_ places: Range<Int>, to limit: Limit, sparesSecure: Bool, _ now: Timestamp) {
    var ranks: [Rank] = []
    for place in places {
      domains[place].removeAll { $0.expiresAt <= now }
      ranks += domains[place].entries.map { Rank($0, sparesSecure: sparesSecure) }
    }
    if ranks.count > limit.most {
      ranks.sort()
      let first = ranks[ranks.count - limit.kept]
      for place in places { domains[place].removeAll { Rank($0, sparesSecure: sparesSecure) < first } }
    }
    domains.removeAll(where: \.entries.isEmpty)
    count = domains.reduce(0) { $0 + $1.entries.count }
  }
}
