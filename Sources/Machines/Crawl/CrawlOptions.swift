package import Pattern

/// What the user has chosen for a crawl.
package struct CrawlOptions: Sendable {
  /// URLs that start with one of these are in scope.
  package var within: [CrawlURL] = []
  /// Whether each of the batch's first tasks has a site of its own, which its steps carry as a `RowSite`.
  package var hasSeparateSites = false
  /// With separate sites: the paths that `within` consists of at each.
  package var paths: [String] = []
  package var exclude: [Pattern] = []
  /// URLs that match one of these are exempt from the rules for traps and duplicates.
  package var include: [Pattern] = []
  package var depth: Int?
  package var maxPages = CrawlLimits.defaultPages
  package var maxPagesPerSite: Int?
  package var readsSitemaps = false
  package var checksExternal = false
  /// Whether assets are requested too, and each value has its `LinkEvidence`. Links to other origins are checked only
  /// with `checksExternal`.
  package var checksLinks = false
  package var ignoresRobots = false
  /// Whether each value has a `LinkReport`.
  package var listsLinks = false
  /// Whether links that match `ActionLink` are followed. Nil in a crawl that an older release began.
  package var followsActions: Bool?
  /// Whether the tasks have `cookies`, which any of the crawl's origins may receive.
  package var hasLogin = false
  /// Whether a rerun has changed the filters, so that queued tasks may violate them.
  package var isAmended = false

  package init() {}

  /// Whether `maxPages` is the user's bound, and not a default.
  package var hasMaxPages: Bool { maxPages != CrawlLimits.defaultPages && maxPages != CrawlLimits.largestBound }

  /// Whether tasks may have a `ChoiceMark`. Marked tasks wait for all others: with a depth that would put them on the
  /// wrong level, and with separate sites one slow site would hold up the rest. A link check reads no values.
  package var marksChoices: Bool { depth == nil && !checksLinks && !hasSeparateSites }
}
