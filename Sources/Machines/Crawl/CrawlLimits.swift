/// The bounds of a crawl. Cluster/docs/reference/crawl.md states each.
package enum CrawlLimits {
  /// Without `max_pages` and `max_pages_per_site`.
  package static let defaultPages = 1_000_000
  /// The largest value of `max_pages`, `max_pages_per_site` and `depth`.
  package static let largestBound = 1_000_000_000
  /// Without `depth`.
  package static let defaultDepth = 10_000
  /// Of the start URLs and the `within` prefixes together. One task fetches the robots.txt of each.
  package static let origins = 100
  /// Of each: start URLs, prefixes and patterns.
  package static let listed = 1_000
  /// RFC 9309, section 2.5, asks for at least 500 KiB.
  package static let robotsBytes = 512 << 10
  package static let robotsRedirects = 5
  package static let crawlDelaySeconds = 300.0
  /// Without `max_body_bytes`: how much of a page is parsed.
  package static let pageBytes = 16 << 20
  /// As sitemaps.org has it, after decompression.
  package static let sitemapBytes = 50 << 20
  /// Sitemaps that one robots.txt names, and how many indexes may lead to a sitemap.
  static let sitemapsPerOrigin = 100
  static let sitemapIndexes = 2
  /// Different URLs of one page or sitemap, and the JSON of their tasks.
  static let links = 50_000
  static let childBytes = 30 << 20
  package static let redirects = 10
  /// Skipped action links that a page's warning names.
  static let namedActions = 5

  /// The total size of the URLs in one task's `LinkReport`.
  package static let reportBytes = 16 << 20

  /// With separate sites: for a `Retry-After` before the first page, and by default for the end of an outage.
  package static let longestWaitForSite = Duration.seconds(60)

  /// For a request to another site in a crawl that checks links.
  package static let otherSiteTimeout = Duration.seconds(10)
  /// The requests in flight to such a site, and the timeouts after which it gets no more.
  static let otherSiteRequests = 3
  static let abandonedOrigins = 256
  /// The size limit for the links in one task's `LinkEvidence`, and the same for its ids.
  static let evidenceBytes = 8 << 20

  static let urlBytes = 2_048
  static let includedURLBytes = 32 << 10
  static let pathSegments = 20
  static let segmentRepeats = 3
  /// Pages in a row that differ only in a number and lead nowhere new.
  static let emptyRun = 1_000
  static let firstYear = 1990
  static let yearsAhead = 5
  /// A chain of dated pages is a calendar only with so many pages, and so many years without other links.
  static let calendarPages = 5
  static let emptyYears = 5
  /// Other links prolong a chain only from this year on, and up to so many years ahead. `URLDate` must still know the
  /// year at which the chain then ends.
  static let firstArchiveYear = 1810
  static let plannedYears = 20
  /// In years. Ids that only look like dates are further apart than a calendar's links lead.
  static let calendarJump = 20
  /// From so many links to its own days or months on, a dated page shows a grid.
  static let gridCells = 7

  /// For matching robots.txt rules and the user's patterns: about one for each byte compared.
  static let stepsPerURL = 1 << 20
  static let actionStepsPerByte = 16
  package static let stepsPerPage = 1 << 28
}
