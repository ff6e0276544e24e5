/// The limits of a crawl. Cluster/docs/reference/crawl.md documents each of them.
package enum CrawlLimits {
  /// The page limit if neither `max_pages` nor `max_pages_per_site` is set.
  package static let defaultPages = 1_000_000
  /// The largest value of `max_pages`, `max_pages_per_site` and `depth`.
  package static let largestBound = 1_000_000_000
  /// The depth limit if `depth` is not set.
  package static let defaultDepth = 10_000
  /// The maximum number of origins among the start URLs and the `within` prefixes together. One task fetches the
  /// robots.txt of each.
  package static let origins = 100
  /// The maximum length of each list: start URLs, prefixes and patterns.
  package static let listed = 1_000
  /// RFC 9309, section 2.5, asks for at least 500 KiB.
  package static let robotsBytes = 512 << 10
  package static let robotsRedirects = 5
  package static let crawlDelaySeconds = 300.0
  /// How much of a page is parsed if `max_body_bytes` is not set.
  package static let pageBytes = 16 << 20
  /// The maximum size of a sitemap after decompression, as specified by sitemaps.org.
  package static let sitemapBytes = 50 << 20
  /// How many sitemaps one robots.txt may name, and how many nested indexes may lead to a sitemap.
  static let sitemapsPerOrigin = 100
  static let sitemapIndexes = 2
  /// The maximum number of distinct URLs from one page or sitemap, and the maximum total size of their tasks as JSON.
  static let links = 50_000
  static let childBytes = 30 << 20
  package static let redirects = 10
  /// How many skipped action links (links that may log out or change data) a page's warning names.
  static let namedActions = 5

  /// The maximum total size of the URLs in one task's list of the links that it has found (`LinkReport`).
  package static let reportBytes = 16 << 20

  /// In a crawl where each input row is a separate site: the longest wait for a `Retry-After` before the first page,
  /// and the default wait for the end of an outage. A link check of a preview has the same default.
  package static let longestWaitForSite = Duration.seconds(60)

  /// The timeout of a request to an external site in a crawl that checks links.
  package static let otherSiteTimeout = Duration.seconds(10)
  /// The maximum number of requests in flight to an external site, and also the number of timeouts after which the site
  /// gets no more requests.
  static let otherSiteRequests = 3
  /// The maximum number of such given-up external sites that a crawl records for all nodes.
  static let abandonedOrigins = 256
  /// The size limit for the links that one task reports for a link check. The same limit applies to its element ids.
  static let evidenceBytes = 8 << 20

  /// The maximum length of a URL. A longer one is treated as a crawler trap.
  static let urlBytes = 2_048
  /// The maximum length of a URL that matches an `include` pattern.
  static let includedURLBytes = 32 << 10
  /// The maximum number of segments in a path, and how often one segment may occur in it.
  static let pathSegments = 20
  static let segmentRepeats = 3
  /// The maximum number of consecutive pages whose URLs differ only in a number and that have no new links.
  static let emptyRun = 1_000
  /// Links to dates before `firstYear`, or more than `yearsAhead` years in the future, may belong to an endless
  /// calendar.
  static let firstYear = 1990
  static let yearsAhead = 5
  /// A chain of pages with dates in their URLs counts as an endless calendar only after this many pages, and this many
  /// years without new links to other pages.
  static let calendarPages = 5
  static let emptyYears = 5
  /// New links extend such a chain only on pages dated from `firstArchiveYear` to `plannedYears` years in the future.
  /// `URLDate` must still recognize the year at which the chain then ends.
  static let firstArchiveYear = 1810
  static let plannedYears = 20
  /// The largest jump in years between linked pages of a calendar. Ids that only look like dates are further apart.
  static let calendarJump = 20
  /// A dated page with at least this many links to its own days or months counts as a calendar grid.
  static let gridCells = 7

  /// Work budgets for matching robots.txt rules and the user's patterns. A step is about one byte compared.
  static let stepsPerURL = 1 << 20
  /// The steps charged, per byte of a URL, for testing whether it is an action link.
  static let actionStepsPerByte = 16
  package static let stepsPerPage = 1 << 28
}
