import Messages

/// Follows the chains that a page is part of, and ends those that are traps: pages that lead only to more of their
/// kind.
struct ChainRules {
  private let plan: CrawlPlan
  private let step: CrawlStep
  private let shape: UInt64?
  private let date: URLDate?
  /// Computed for the first link that continues a chain.
  private var digest: Int?
  private var calendar: CalendarChain?

  /// An explicit depth ends every chain, and so lets the user through what only looks like a trap.
  init(_ plan: CrawlPlan, at url: CrawlURL, step: CrawlStep) {
    (self.plan, self.step) = (plan, step)
    (shape, date) = plan.options.depth == nil ? (url.shape, URLDate(url)) : (nil, nil)
  }

  /// Passes the page's chains on to the step of one of its links.
  ///
  /// - Parameter links: gives all links of the page that are in the scope.
  /// - Returns: the trap that the link would continue.
  mutating func extend(to url: CrawlURL, _ next: inout CrawlStep, links: () -> [FoundLink]) -> SkipReason? {
    guard plan.options.depth == nil else { return nil }
    guard next.depth <= CrawlLimits.defaultDepth else { return .depth }
    if let shape, url.shape == shape {
      // Pagination lists other items on each page, whereas an empty page has only the site's navigation.
      let digest = digest ?? Int(links().reduce(0) { $1.url.shape != shape ? $0 ^ $1.key.hash : $0 } >> 32)
      (next.run, next.digest, self.digest) = (digest == step.digest ? step.run + 1 : 1, digest, digest)
      guard next.run <= CrawlLimits.emptyRun else { return .emptyPages }
    }
    guard let date, plan.isInScope(url), let target = URLDate(url) else { return nil }
    guard plan.revision != .first else {
      return CalendarChain.isRunaway(from: date, to: target, in: plan.year) ? .calendar : nil
    }
    guard target.subject == date.subject, abs(target.year - date.year) <= CrawlLimits.calendarJump else { return nil }
    let chain = calendar ?? step.calendar.extended(by: date, links: links(), in: plan.year)
    (next.calendar, calendar) = (chain, chain)
    return chain.ends(before: target, from: date, in: plan.year) ? .calendar : nil
  }
}
