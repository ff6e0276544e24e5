import Messages

/// The edition of the rules that a crawl keeps from its first task to its last. The batch stores the keys of its URLs,
/// so other duplicate rules would request pages twice, and each task must be one that its node can read.
package enum CrawlRevision: Int, Sendable {
  /// Guesses session ids by name and calendars by date, and never leaves the origins that it began with.
  case first = 1
  case second = 2
  /// The rules of the second, in a crawl that checks links. Only newer nodes get its tasks.
  case checkingLinks = 3
  /// The same in a crawl with separate sites, or with a quota for each site. It may check links too.
  case perSite = 4

  /// The oldest one that has all these options, for a coordinator of this version.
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

  /// That of the oldest node that can run its steps.
  package var messageVersion: Int {
    switch self {
    case .first: MessageVersion.scraping
    case .second: MessageVersion.crawlRevision
    case .checkingLinks: MessageVersion.linkChecks
    case .perSite: MessageVersion.sites
    }
  }
}
