/// Why a crawl does not request a URL. The batch counts URLs by these names.
package enum SkipReason: String, Error, Sendable, CaseIterable {
  case scope, excluded, depth, nofollow, robots
  case robotsUnreachable = "robots_unreachable"
  case longURL = "long_url"
  case deepPath = "deep_path"
  case repeatingPath = "repeating_path"
  case calendar
  case emptyPages = "empty_pages"
  case redirects
  case tooManyLinks = "too_many_links"
  case maxPages = "max_pages"
  case maxPagesPerSite = "max_pages_per_site"
  /// It would carry a secret to another origin.
  case secret
  /// It may log out or change data, and the crawl has credentials.
  case action
  /// A public site has chosen it.
  case privateAddress = "private_address"

  /// Whether it is a guess that an `include` pattern overrules.
  package var isTrap: Bool { [.longURL, .deepPath, .repeatingPath, .calendar, .emptyPages].contains(self) }
}
