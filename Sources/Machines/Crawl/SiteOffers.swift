import Messages

/// Counts the distinct URLs that one crawl task offers to the batch as new tasks for each site, so that the task sends
/// no more than the site's page quota can accept.
struct SiteOffers: Sendable {
  enum Verdict {
    case offered
    /// The last URL that is needed: the site is full once the batch has seen the offers, even if some are duplicates.
    case exhausting
    case surplus
  }

  private var keys: [OnceKey: Set<OnceKey>] = [:]

  mutating func offer(_ key: OnceKey, under quota: SiteQuota) -> Verdict {
    // Each URL that the batch already has uses the quota too, apart from the redirects of a start URL.
    let needed = quota.limit + CrawlLimits.redirects
    guard keys[quota.site]?.count ?? 0 < needed else { return .surplus }
    keys[quota.site, default: []].insert(key)
    return keys[quota.site]?.count == needed ? .exhausting : .offered
  }
}
