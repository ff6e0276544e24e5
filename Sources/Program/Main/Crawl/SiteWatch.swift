import Crawl
import JSON
import Messages

/// For a crawl whose sites come from a file, counts the rows that got no result and the sites on which only one page
/// was found.
///
/// The sets store 64-bit hashes (`OnceKey`) instead of URLs. `url.key(.second)` normalizes a URL before hashing it, so
/// that duplicates get the same hash; `.second` selects version 2 of the crawler's normalization rules.
struct SiteWatch {
  /// The keys of the start URLs of the file's rows.
  private var startURLKeys: Set<OnceKey> = []
  /// The keys of all URLs that have a result.
  private var requested: Set<OnceKey> = []
  /// For each site (by `CrawlURL.siteKey`), whether it has exactly one result that is not a redirect, and that result
  /// succeeded.
  private var hasOnePage: [OnceKey: Bool] = [:]

  /// Records the start URL from the result of a seed task, which is the initial task of a row.
  mutating func observe(seed result: JSONValue) {
    if let url = CrawlURL(siteOf: result["meta"]) { startURLKeys.insert(url.key(.second)) }
  }

  mutating func observe(page result: JSONValue, isRedirect: Bool) {
    guard let url = result["id"]?.string.flatMap({ CrawlURL($0) }) else { return }
    requested.insert(url.key(.second))
    guard !isRedirect, let site = CrawlURL(siteOf: result["meta"])?.siteKey else { return }
    // The value is true after the site's first page, if that page succeeded. Any further page sets it to false.
    hasOnePage[site] = hasOnePage[site] == nil && result["status"]?.isString("ok") == true
  }

  /// A warning about start URLs without a result; nil if there are none.
  var missingRows: Notice? {
    let count = startURLKeys.count { !requested.contains($0) }
    guard count > 0 else { return nil }
    let cause = "other pages have used up --max-pages, or the --max-pages-per-site that the rows of one host share"
    return .warning(code: "rows_left_out", "no result for \(Quantity.counted(count, "start URL")): \(cause)")
  }

  /// Returns a warning about the sites on which only one page was found; nil if there are none.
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
