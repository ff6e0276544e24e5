import Messages

/// Detects crawler traps that consist of a chain of pages that lead only to more pages of the same kind: endless
/// pagination and endless calendars.
///
/// Each task of a crawl carries the state of its chains in a `CrawlStep`. A URL's `shape` is the same for URLs that
/// differ only in counters and ids, and its `subject` is the same for URLs that differ only in dates. Items are the
/// records that the task's `each` selector extracts.
struct ChainRules {
  /// Returns all links of the page that are in the crawl's scope. This is lazy, because most pages continue no chain
  /// and need not resolve them all.
  typealias Links = () -> [FoundLink]

  private let plan: CrawlPlan
  private let url: CrawlURL
  private let step: CrawlStep
  private let shape: UInt64?
  private let date: URLDate?
  private let hasItems: Bool
  /// A 32-bit hash of the page's items, or else of its links to URLs of another shape. Consecutive empty pages have the
  /// same hash.
  private var cachedDigest: Int?
  /// The result of `calendar(at:_:)`.
  private var cachedCalendar: (chain: CalendarChain, end: CrawlURL?)?

  /// An explicit depth limit already ends every chain, so it disables these rules. That lets the user crawl pages that
  /// only look like a trap.
  ///
  /// - Parameter itemsHash: a hash of the page's items, if it has any and the user has chosen the links to follow. Such
  ///   a page is a trap only if its items repeat.
  init(_ plan: CrawlPlan, at url: CrawlURL, step: CrawlStep, itemsHash: UInt64?) {
    self.plan = plan
    self.url = url
    self.step = step
    hasItems = itemsHash != nil
    (shape, date) = plan.options.depth == nil ? (url.shape, hasItems ? nil : URLDate(url)) : (nil, nil)
    cachedDigest = itemsHash.map { Int($0 >> 32) }
  }

  /// Passes the page's chains on to the step of one of its links.
  ///
  /// - Returns: the trap that the link would continue.
  mutating func extend(to link: CrawlURL, _ next: inout CrawlStep, links: Links) -> SkipReason? {
    guard plan.options.depth == nil else { return nil }
    guard next.depth <= CrawlLimits.defaultDepth || hasItems else { return .depth }
    if hasItems || shape != nil && link.shape == shape {
      // `run` counts the consecutive pages that have the same digest.
      // Pagination lists other items on each page, whereas an empty page has only the site's navigation.
      let digest = cachedDigest ?? Int(links().reduce(0) { $1.url.shape != shape ? $0 ^ $1.key.hash : $0 } >> 32)
      next.run = digest == step.digest ? step.run + 1 : 1
      next.digest = digest
      cachedDigest = digest
      guard next.run <= CrawlLimits.emptyRun else { return .emptyPages }
    }
    guard let date, plan.isInScope(link), let target = URLDate(link) else { return nil }
    // A crawl that runs under the first version of the rules tracks no chain, and judges by the dates alone.
    guard plan.revision != .first else {
      return CalendarChain.isRunaway(from: date, to: target, in: plan.year) ? .calendar : nil
    }
    guard Self.continues(date, with: target) else { return nil }
    let (chain, end) = calendar(at: date, links)
    next.calendar = chain
    // The chain may end too early, because the pages of an archive's months can look empty although their days have
    // content. A link to a shorter period, such as a day, therefore carries the link at which the chain ended
    // (`withheldLink`). If that day has content, its task follows the withheld link after all.
    if target.precision > date.precision { next.withheldLink = end ?? step.withheldLink }
    return chain.ends(before: target, from: date, in: plan.year) ? .calendar : nil
  }

  /// Returns the link that an earlier page withheld as a likely calendar trap, if this page has content, which shows
  /// that the chain is an archive.
  mutating func releasedLink(links: Links) -> (url: CrawlURL, step: CrawlStep)? {
    guard let link = step.withheldLink, let date else { return nil }
    var next = CrawlStep(.page, crawl: plan.id, depth: step.depth)
    next.calendar = calendar(at: date, links).chain
    // This page has content if adding it to the chain changes the year in which new links were last seen.
    return next.calendar.lastChangeYear == step.calendar.lastChangeYear ? nil : (link, next)
  }

  /// Returns the chain with this page added, and the page's first link to a page of the same kind at which the chain
  /// ends.
  private mutating func calendar(at date: URLDate, _ links: Links) -> (chain: CalendarChain, end: CrawlURL?) {
    if let cachedCalendar { return cachedCalendar }
    let all = links()
    let chain = step.calendar.extended(by: date, at: url, links: all, in: plan.year)
    let end = all.first { link in
      guard !link.isNofollow || plan.options.ignoresRobots, let target = URLDate(link.url) else { return false }
      return Self.continues(date, with: target) && target.precision == date.precision
        && chain.ends(before: target, from: date, in: plan.year)
    }
    cachedCalendar = (chain, end?.url)
    return (chain, end?.url)
  }

  /// Whether the link is a further page of the same calendar.
  private static func continues(_ page: URLDate, with link: URLDate) -> Bool {
    link.subject == page.subject && abs(link.year - page.year) <= CrawlLimits.calendarJump
  }
}
