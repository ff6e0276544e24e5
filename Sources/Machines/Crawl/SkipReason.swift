/// Why a crawl does not request a URL. The batch counts URLs by these names.
package enum SkipReason: String, Error, Sendable, CaseIterable {
  /// The URL is outside the crawl's prefixes, matches an `exclude` pattern, is too many links from a start URL, is
  /// linked with `nofollow`, or is disallowed by robots.txt.
  case scope, excluded, depth, nofollow, robots
  case robotsUnreachable = "robots_unreachable"
  case longURL = "long_url"
  case deepPath = "deep_path"
  case repeatingPath = "repeating_path"
  /// The URL continues a calendar that seems endless.
  case calendar
  /// The URL continues a long run of numbered pages that have nothing new.
  case emptyPages = "empty_pages"
  /// The URL is part of a redirect loop, or of too long a chain of redirects.
  case redirects
  case tooManyLinks = "too_many_links"
  case maxPages = "max_pages"
  case maxPagesPerSite = "max_pages_per_site"
  /// The URL would send a secret to another origin.
  case secret
  /// The URL may log out or change data, and the crawl has credentials.
  case action
  /// The URL came from a public site, but leads to a private address.
  case privateAddress = "private_address"

  /// Whether the reason is a crawler trap heuristic, which an `include` pattern overrides.
  package var isTrap: Bool { [.longURL, .deepPath, .repeatingPath, .calendar, .emptyPages].contains(self) }
}
