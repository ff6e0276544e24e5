import Crawl
import JSON
import Messages

/// Counts the sites of a file of which the crawl has found only one page.
struct SiteWatch {
  /// By `CrawlURL.siteKey`, whether the site has a single result besides redirects, and that is ok.
  private var hasOnePage: [OnceKey: Bool] = [:]

  /// - Parameter result: that of a URL, and no redirect.
  mutating func observe(_ result: JSONValue) {
    guard let site = result["meta"]?["site"]?.string else { return }
    let key = CrawlURL(site.contains("://") ? site : "http://" + site)?.siteKey ?? OnceKey(site.utf8)
    hasOnePage[key] = hasOnePage[key] == nil && result["status"]?.isString("ok") == true
  }

  /// Nil if there is no such site.
  ///
  /// - Parameter listing: tells how to see the skipped URLs.
  func warning(listing: String) -> Notice? {
    let count = hasOnePage.values.count { $0 }
    guard count > 0 else { return nil }
    let sites = "\(Quantity.count(count)) of \(Quantity.counted(hasOnePage.count, "site"))"
    let cause = "scripts may build them, or their links were skipped; \(listing)"
    return .warning(code: "one_page", "the crawl found only one page on \(sites): \(cause)")
  }
}
