import Crawl
import Flags
import JSON
import Messages

/// Warns when an `--offline` crawl is smaller than the user expects. Such a crawl replays cached responses, and omits
/// links to pages that are not in the cache, so it can end before it reaches `--max-pages` or `--max-pages-per-site`.
///
/// Sites are identified by an `OnceKey`, a 64-bit hash.
struct ReplayWatch {
  private let maxPages: Int?
  private let maxPagesPerSite: Int?
  private var pageCount = 0
  /// The number of pages of each site, keyed by `CrawlURL.siteKey`.
  private var sitePageCounts: [OnceKey: Int] = [:]
  /// The sites with links that were omitted because their targets are not in the cache.
  private var sitesWithOmissions: Set<OnceKey> = []

  /// Returns nil unless the crawl is offline and has a page limit.
  init?(_ flags: ScannedFlags) throws(UsageError) {
    maxPages = try flags[.maxURLs]
    maxPagesPerSite = try flags[.maxPagesPerSite]
    guard flags.has(.offline), maxPages != nil || maxPagesPerSite != nil else { return nil }
  }

  mutating func reset() {
    pageCount = 0
    sitePageCounts = [:]
    sitesWithOmissions = []
  }

  /// - Parameter isPage: false if the task fetched no page, such as a read of robots.txt (see `CrawlSetup`).
  mutating func observe(_ result: JSONValue, isPage: Bool) {
    if let omitted = result["value"]?[OmittedLinks.field] {
      sitesWithOmissions.formUnion(OmittedLinks(json: omitted).sites)
    }
    guard isPage else { return }
    pageCount += 1
    guard maxPagesPerSite != nil, let url = result["id"]?.string.flatMap({ CrawlURL($0) }) else { return }
    sitePageCounts[url.siteKey, default: 0] += 1
  }

  /// Returns a warning if missing cache entries cut the crawl short. Call this only after the crawl has completed.
  ///
  /// - Parameter counts: the number of skipped URLs by reason. Links that are missing from the cache are counted under
  ///   the reason of a page limit. If the crawl never reached that limit, the count can only come from such links.
  func warning(skipped counts: [(reason: String, count: Int)]) -> Notice? {
    guard pageCount < maxPages ?? .max else { return nil }
    let reasons = Set(counts.filter { $0.count > 0 }.map(\.reason))
    // Count the sites that have omitted links and yet stayed below their page limit.
    let shortSiteCount = sitesWithOmissions.count { sitePageCounts[$0] ?? 0 < maxPagesPerSite ?? 0 }
    let shortfall: String
    if reasons.contains(SkipReason.maxPages.rawValue) {
      shortfall = "the crawl has \(Quantity.counted(pageCount, "page")), fewer than --max-pages"
    } else if reasons.contains(SkipReason.maxPagesPerSite.rawValue), shortSiteCount > 0 {
      shortfall = "the crawl has fewer pages than --max-pages-per-site on \(Quantity.counted(shortSiteCount, "site"))"
    } else {
      return nil
    }
    let cause = "because it has skipped the links that are not in the cache; run once without --offline"
    return .warning(code: "not_cached", "\(shortfall), \(cause)")
  }
}
