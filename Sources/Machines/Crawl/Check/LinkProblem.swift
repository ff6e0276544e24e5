/// Why a link check reports a link: the link is dead, or could not be checked.
package struct LinkProblem: Hashable, Sendable {
  package enum Verdict: String, Sendable { case dead, unchecked }

  package let verdict: Verdict
  package internal(set) var reason: String
  /// Whether the link's page exists, and only lacks the anchor.
  package internal(set) var isMissingAnchor = false

  static func dead(_ reason: String) -> LinkProblem { LinkProblem(verdict: .dead, reason: reason) }
  static func unchecked(_ reason: String) -> LinkProblem { LinkProblem(verdict: .unchecked, reason: reason) }
}

extension LinkProblem {
  /// Returns nil for a link that the user's filters exclude.
  init?(skippedFor reason: SkipReason) {
    switch reason {
    case .scope, .excluded: return nil
    case .redirects: self = .dead("more than \(CrawlLimits.redirects) redirects")
    case .robots: self = .unchecked("robots.txt disallows it; for your own site, use --ignore-robots")
    case .robotsUnreachable: self = .unchecked("its robots.txt is unreachable")
    case .nofollow: self = .unchecked("it is nofollow; for your own site, use --ignore-robots")
    case .depth: self = .unchecked("it is beyond the limit for the depth")
    case .tooManyLinks: self = .unchecked("its page has too many links")
    case .maxPages: self = .unchecked("--max-pages kept the crawl from it")
    case .maxPagesPerSite: self = .unchecked("--max-pages-per-site kept the crawl from it")
    case .action: self = .unchecked("it looks like an action link, which may log out or change data")
    case .secret: self = .unchecked("it would send a secret to another origin")
    case .privateAddress: self = .unchecked("a public site may not lead to a private address")
    case .longURL, .deepPath, .repeatingPath, .calendar, .emptyPages:
      self = .unchecked("it looks like a crawler trap (\(reason.rawValue)); --include REGEX checks it")
    }
  }
}
