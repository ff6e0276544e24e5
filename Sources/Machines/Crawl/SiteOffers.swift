import Messages

/// Counts the distinct URLs that one crawl task offers to the batch as new tasks for each site, so that the task sends
/// no more than the site's page quota can accept.
struct SiteOffers: Sendable {
  enum Verdict {
    /// The URL is sent to the batch.
    case offered
    /// The last URL that is needed: the site is full once the batch has seen the offers, even if some are duplicates.
    case exhausting
    /// The quota has no use for the URL, so it is not sent.
    case surplus
  }

  /// The deduplication keys of the offered URLs, by site.
  private var keys: [OnceKey: Set<OnceKey>] = [:]

  mutating func offer(_ key: OnceKey, under quota: SiteQuota) -> Verdict {
    // An offer that the batch drops as a duplicate already counts toward the quota, so `limit` offers fill it. The
    // exception is the URLs that a start URL has redirected through, so the bound allows for those.
    let needed = quota.limit + CrawlLimits.redirects
    guard keys[quota.site]?.count ?? 0 < needed else { return .surplus }
    keys[quota.site, default: []].insert(key)
    return keys[quota.site]?.count == needed ? .exhausting : .offered
  }
}
