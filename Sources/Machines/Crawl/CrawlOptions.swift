import HTTP
package import Pattern

/// The user's options for a crawl.
package struct CrawlOptions: Sendable {
  /// URLs that start with one of these are in scope.
  package var within: [CrawlURL] = []
  /// Whether each row of the input is crawled as a separate site. Each task then carries its site as a `RowSite`.
  package var hasSeparateSites = false
  /// With separate sites, the path prefixes that make up `within` at each site.
  package var paths: [String] = []
  /// URLs that match one of these are not requested.
  package var exclude: [Pattern] = []
  /// URLs that match one of these are exempt from the rules for traps and duplicates.
  package var include: [Pattern] = []
  package var depth: Int?
  package var maxPages = CrawlLimits.defaultPages
  package var maxPagesPerSite: Int?
  package var readsSitemaps = false
  /// Whether links outside the scope are requested too, without following their own links.
  package var checksExternal = false
  /// Whether assets are requested too, and each result includes the data for a link check (`LinkEvidence`). Links to
  /// other origins are checked only with `checksExternal`.
  package var checksLinks = false
  /// Set if a link check reads a directory, or a preview with a public URL. No argument sets this, because only a node
  /// that is embedded in the command supports it.
  package internal(set) var preview: SitePreview?
  package var ignoresRobots = false
  /// Whether each result lists the URLs that its task has found (`LinkReport`).
  package var listsLinks = false
  /// Whether to follow links that may log out or change data (`ActionLink`). Nil in a crawl that an older release
  /// began.
  package var followsActions: Bool?
  /// Whether the tasks have `cookies`, which any of the crawl's origins may receive.
  package var hasLogin = false
  /// Whether a rerun has changed the filters, so that queued tasks may violate them.
  package var isAmended = false

  package init() {}

  /// Makes the crawl read this preview.
  package mutating func read(_ preview: SitePreview) {
    self.preview = preview
    // A prefix under the public URL would add that origin to the crawl's own.
    within = within.map { ParsedURL($0.bytes).flatMap { CrawlURL(preview.target(of: $0)) } ?? $0 }
    guard preview.isDirectory else { return }
    // Files have no crawler rules and no actions, and their number is finite.
    ignoresRobots = true
    followsActions = true
    if !hasMaxPages { maxPages = CrawlLimits.largestBound }
  }

  /// Whether `maxPages` is the user's bound, and not a default.
  package var hasMaxPages: Bool { maxPages != CrawlLimits.defaultPages && maxPages != CrawlLimits.largestBound }

  /// Whether tasks may have a `ChoiceMark`, which passes a language or region cookie on to linked pages. Marked tasks
  /// wait for all others. With a depth limit they would then get the wrong depth, and with separate sites one slow site
  /// would delay the others. A link check extracts no content, so it needs no marks.
  package var marksChoices: Bool { depth == nil && !checksLinks && !hasSeparateSites }
}
