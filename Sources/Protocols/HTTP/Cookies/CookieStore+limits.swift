import Clockwork

/// How much a store holds, and what goes first: the figures are those of browsers.
extension CookieStore {
  /// Where there are more than `most`, `kept` are left: the next ones cost nothing then.
  private struct Limit {
    let most: Int
    let kept: Int

    static let ofDomain = Limit(most: 180, kept: 150)
    static let ofAll = Limit(most: 3300, kept: 3000)
  }

  /// Of a `Cookie` field. Servers take 8 to 16 KiB; one that sets more wants more, and none wants this much. What does
  /// not fit is left out, from the shortest path on.
  static let fieldBytes = 64 * 1024

  /// After a cookie was added there.
  mutating func keepLimits(at place: Int, _ now: Timestamp) {
    if domains[place].entries.count > Limit.ofDomain.most {
      // Cookies that are for TLS only stay longest: nobody on the line can push them out.
      trim(place..<place + 1, to: .ofDomain, sparesSecure: true, now)
    }
    if count > Limit.ofAll.most { trim(0..<domains.count, to: .ofAll, sparesSecure: false, now) }
  }

  /// Who was not used for longest has the lowest.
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

  /// Takes out what has expired and, where that is not enough, what was not used for longest.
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
