import Crawl
import Flags
import JSON
import Messages

/// Notices that an offline crawl has ended below its bound, because the cache lacks some of its links.
struct ReplayWatch {
  private let maxPages: Int?
  private let maxPagesPerSite: Int?
  private var pageCount = 0
  /// By `CrawlURL.siteKey`.
  private var sitePageCounts: [OnceKey: Int] = [:]
  private var sitesWithOmissions: Set<OnceKey> = []

  /// Nil unless the crawl is offline and has a bound.
  init?(_ flags: ScannedFlags) throws(UsageError) {
    maxPages = try flags.integer("max-pages", in: 1...CrawlLimits.largestBound)
    maxPagesPerSite = try flags.integer("max-pages-per-site", in: 1...CrawlLimits.largestBound)
    guard flags.has("offline"), maxPages != nil || maxPagesPerSite != nil else { return nil }
  }

  mutating func reset() {
    pageCount = 0
    sitePageCounts = [:]
    sitesWithOmissions = []
  }

  /// - Parameter isPage: false for a `CrawlSetup`.
  mutating func observe(_ result: JSONValue, isPage: Bool) {
    if let omitted = result["value"]?[OmittedLinks.field] {
      sitesWithOmissions.formUnion(OmittedLinks(json: omitted).sites)
    }
    guard isPage else { return }
    pageCount += 1
    guard maxPagesPerSite != nil, let url = result["id"]?.string.flatMap({ CrawlURL($0) }) else { return }
    sitePageCounts[url.siteKey, default: 0] += 1
  }

  /// Call it for a complete crawl.
  ///
  /// - Parameter counts: the skipped URLs. Below `--max-pages`, only omitted links have that reason.
  func warning(skipped counts: [(reason: String, count: Int)]) -> Notice? {
    guard pageCount < maxPages ?? .max else { return nil }
    let reasons = Set(counts.filter { $0.count > 0 }.map(\.reason))
    let sites = sitesWithOmissions.count { sitePageCounts[$0] ?? 0 < maxPagesPerSite ?? 0 }
    let shortfall: String
    if reasons.contains(SkipReason.maxPages.rawValue) {
      shortfall = "the crawl has \(Quantity.counted(pageCount, "page")), fewer than --max-pages"
    } else if reasons.contains(SkipReason.maxPagesPerSite.rawValue), sites > 0 {
      shortfall = "the crawl has fewer pages than --max-pages-per-site on \(Quantity.counted(sites, "site"))"
    } else {
      return nil
    }
    let cause = "because it has skipped the links that are not in the cache; run once without --offline"
    return .warning(code: "not_cached", "\(shortfall), \(cause)")
  }
}
