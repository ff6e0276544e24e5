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
    // If the batch drops an offered URL as a duplicate, that URL is normally in the quota already. So `limit` distinct
    // URLs fill the quota, whether they are new or not. The exception is a URL that a start URL has redirected through,
    // which is a duplicate but has no slot, so the bound adds the longest redirect chain.
    let needed = quota.limit + CrawlLimits.redirects
    guard keys[quota.site]?.count ?? 0 < needed else { return .surplus }
    keys[quota.site, default: []].insert(key)
    return keys[quota.site]?.count == needed ? .exhausting : .offered
  }
}
