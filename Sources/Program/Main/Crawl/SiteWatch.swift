import Crawl
import JSON
import Messages

/// Counts the rows of a file that have no result, and the sites of which the crawl has found only one page.
struct SiteWatch {
  /// The keys of the start URLs that were offered to the batch, and those of all URLs with a result.
  private var starts: Set<OnceKey> = []
  private var requested: Set<OnceKey> = []
  /// By `CrawlURL.siteKey`, whether the site has a single result besides redirects, and that is ok.
  private var hasOnePage: [OnceKey: Bool] = [:]

  mutating func observe(seed result: JSONValue) {
    if let url = CrawlURL(siteOf: result["meta"]) { starts.insert(url.key(.second)) }
  }

  mutating func observe(page result: JSONValue, isRedirect: Bool) {
    guard let url = result["id"]?.string.flatMap({ CrawlURL($0) }) else { return }
    requested.insert(url.key(.second))
    guard !isRedirect, let site = CrawlURL(siteOf: result["meta"])?.siteKey else { return }
    hasOnePage[site] = hasOnePage[site] == nil && result["status"]?.isString("ok") == true
  }

  /// Nil if each row's start URL has a result.
  var missingRows: Notice? {
    let count = starts.count { !requested.contains($0) }
    guard count > 0 else { return nil }
    let cause = "other pages have used up --max-pages, or the --max-pages-per-site that the rows of one host share"
    return .warning(code: "rows_left_out", "no result for \(Quantity.counted(count, "start URL")): \(cause)")
  }

  /// Nil if there is no such site.
  ///
  /// - Parameter listing: the advice for seeing the skipped URLs.
  func sitesWithOnePage(listing: String) -> Notice? {
    let count = hasOnePage.values.count { $0 }
    guard count > 0 else { return nil }
    let sites = "\(Quantity.count(count)) of \(Quantity.counted(hasOnePage.count, "site"))"
    let cause = "scripts may build them, or their links were skipped; \(listing)"
    return .warning(code: "one_page", "the crawl found only one page on \(sites): \(cause)")
  }
}
