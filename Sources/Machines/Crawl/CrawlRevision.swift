import Messages

/// The version of the crawl rules, which stays fixed from a crawl's first task to its last. The batch stores the
/// deduplication keys of its URLs, so changing the duplicate rules would request pages twice. Each task must also be in
/// a format that its node can read.
package enum CrawlRevision: Int, Sendable {
  /// Guesses session ids by name and calendars by date, and never leaves the origins that it began with.
  case first = 1
  case second = 2
  /// The rules of `second`, in a crawl that checks links. Only newer nodes get its tasks.
  case checkingLinks = 3
  /// The rules of `second`, in a crawl with a separate site for each input row, or with a page quota for each site. It
  /// may check links too.
  case perSite = 4

  /// Chooses the oldest revision that supports all these options, for a coordinator of this version.
  package init(_ options: CrawlOptions, coordinatorVersion: Int) {
    if options.hasSeparateSites || options.maxPagesPerSite != nil {
      self = .perSite
    } else if options.checksLinks {
      self = .checkingLinks
    } else {
      // An older coordinator would give the tasks of the second revision to any node.
      self = coordinatorVersion >= MessageVersion.crawlRevision ? .second : .first
    }
  }

  /// The oldest `MessageVersion` with which a node can run this revision's tasks.
  package var messageVersion: Int {
    switch self {
    case .first: MessageVersion.scraping
    case .second: MessageVersion.crawlRevision
    case .checkingLinks: MessageVersion.linkChecks
    case .perSite: MessageVersion.sites
    }
  }
}
