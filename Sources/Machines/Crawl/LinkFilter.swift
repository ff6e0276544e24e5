package import HTML
import HTTP
import JSON
package import Messages

/// Decides, for one task of a crawl, which of the URLs that it has found become tasks.
package struct LinkFilter: Sendable {
  private struct Link {
    let url: CrawlURL
    let key: OnceKey
    var isNofollow: Bool
  }

  package private(set) var children: CrawlChildren
  private let plan: CrawlPlan
  private let url: CrawlURL
  private let step: CrawlStep
  private let masks: [SecretMask]
  private var stepsLeft: Int

  /// - Parameters:
  ///   - step: nil for the crawl's first task.
  ///   - steps: the budget for matching rules and patterns. The URLs beyond it are skipped.
  package init(_ plan: CrawlPlan, at url: CrawlURL, step: CrawlStep?, masks: [SecretMask], steps: Int) {
    children = CrawlChildren(plan, parent: step == nil ? nil : url)
    (self.plan, self.url, self.masks, stepsLeft) = (plan, url, masks, steps)
    self.step = step ?? CrawlStep(.start, crawl: plan.id)
  }

  package var isOutOfSteps: Bool { stepsLeft <= 0 }

  // MARK: Starting

  /// A start URL gets a task whatever the rules are, so that a refusal shows in its result.
  package mutating func start(at url: CrawlURL) {
    children.add(url, step, once: url.key, meta: CrawlChildren.meta(depth: 0, referrer: nil))
  }

  /// The sitemaps that a site's robots.txt names, or else the usual one.
  package mutating func start(sitemaps: [String], of origin: String) {
    let robots = CrawlURL(origin + "/robots.txt")
    let meta = CrawlChildren.meta(depth: 0, referrer: sitemaps.isEmpty ? nil : robots)
    for link in resolve(sitemaps.isEmpty ? ["/sitemap.xml"] : sitemaps, against: ParsedURL(origin)) {
      add(sitemap: link.url, CrawlStep(.sitemap, crawl: plan.id), meta: meta, obeysRobots: sitemaps.isEmpty)
    }
  }

  // MARK: Responses

  /// - Parameter isTaken: true only if the batch certainly has a task with that key. Such a link is left out.
  package mutating func follow(_ page: PageLinks, isNofollow: Bool, isTaken: (OnceKey) -> Bool) {
    let declared = page.base.flatMap { ParsedURL($0, base: ParsedURL(url.bytes)) }
    let plain = (declared.map { CrawlURL($0) } ?? url).map(PlainLinks.init)
    let unknown = page.links.filter { plain?.key(of: $0.href).map(isTaken) != true }
    guard !unknown.isEmpty else { return }
    let base = declared ?? ParsedURL(url.bytes)
    let links = resolve(unknown, against: base, except: url.key)
    var meta: JSONValue?
    var knownDigest: Int?
    var allLinks: [Link] {
      unknown.count == page.links.count ? links : resolve(page.links, against: base, except: url.key)
    }
    // An explicit depth ends every chain, and so lets the user through what only looks like a trap.
    let (shape, year) = plan.options.depth == nil ? (url.shape, url.year) : (nil, nil)
    for link in links where !isTaken(link.key) {
      var next = CrawlStep(.page, crawl: plan.id, depth: step.depth + 1)
      if let shape, link.url.shape == shape {
        let digest = knownDigest ?? digest(of: allLinks, unlike: shape)
        (next.run, next.digest, knownDigest) = (digest == step.digest ? step.run + 1 : 1, digest, digest)
      }
      let objection: SkipReason? =
        if (isNofollow || link.isNofollow) && !plan.options.ignoresRobots {
          .nofollow
        } else if next.depth > plan.options.depth ?? CrawlLimits.defaultDepth {
          .depth
        } else if next.run > CrawlLimits.emptyRun {
          .emptyPages
        } else if let year, isRunaway(from: year, to: link.url) {
          .calendar
        } else {
          nil
        }
      meta = meta ?? CrawlChildren.meta(depth: next.depth, referrer: url)
      add(page: link.url, next, once: link.key, meta: meta, objection: objection)
    }
  }

  /// The target stands in for this task's URL, so it keeps the depth and the referrer.
  ///
  /// - Returns: why the target is not crawled, if it is not.
  @discardableResult
  package mutating func redirect(to target: CrawlURL) -> SkipReason? {
    guard step.kind != .external else { return nil }
    var next = step
    next.redirects += 1
    func short(_ key: OnceKey) -> Int { Int(key.hash >> 32) }
    if step.redirects == 0 { (next.firstKey, next.firstURL) = (short(url.key), short(OnceKey(url.bytes))) }
    let isLoop = target == url || short(OnceKey(target.bytes)) == next.firstURL
    let objection: SkipReason? = isLoop || next.redirects > CrawlLimits.redirects ? .redirects : nil
    guard step.kind != .sitemap else {
      return add(sitemap: target, next, meta: nil, obeysRobots: true, objection: objection)
    }
    // Redirects that only change a session id lead back to a key of their own chain, and the page would be lost.
    let isOwnKey = target.key == url.key || short(target.key) == next.firstKey
    let key = isOwnKey ? OnceKey(Array("exactly ".utf8) + target.bytes) : target.key
    let verdict = add(page: target, next, once: key, meta: nil, objection: objection)
    return verdict ?? (plan.isInScope(target) ? nil : .scope)
  }

  /// A sitemap's pages have depth 0, like start URLs.
  package mutating func list(_ sitemap: Sitemap) {
    let meta = CrawlChildren.meta(depth: 0, referrer: url)
    for (index, link) in resolve(sitemap.locations, against: ParsedURL(url.bytes)).enumerated() {
      if sitemap.isIndex {
        let next = CrawlStep(.sitemap, crawl: plan.id, depth: step.depth + 1)
        let objection: SkipReason? =
          next.depth > CrawlLimits.sitemapIndexes ? .depth : index >= plan.options.maxPages ? .tooManyLinks : nil
        add(sitemap: link.url, next, meta: meta, obeysRobots: true, objection: objection)
      } else {
        let objection: SkipReason? = plan.isInScope(link.url) ? nil : .scope
        add(page: link.url, CrawlStep(.page, crawl: plan.id), once: link.key, meta: meta, objection: objection)
      }
    }
  }

  // MARK: Deciding

  @discardableResult
  private mutating func add(
    page url: CrawlURL, _ step: CrawlStep, once key: OnceKey, meta: JSONValue?, objection: SkipReason?
  ) -> SkipReason? {
    var step = step
    if !plan.isInScope(url) { step.kind = .external }
    let isUnwanted = step.kind == .external && !plan.options.checksExternal
    let reason = isUnwanted ? .scope : objection ?? url.excess ?? verdict(on: url, isPage: true, obeysRobots: true)
    if let reason { children.skip(key, reason) } else { children.add(url, step, once: key, meta: meta) }
    return reason
  }

  @discardableResult
  private mutating func add(
    sitemap url: CrawlURL, _ step: CrawlStep, meta: JSONValue?, obeysRobots: Bool, objection: SkipReason? = nil
  ) -> SkipReason? {
    // A page may link to the sitemap too, and that link needs its own result.
    let key = OnceKey(Array("sitemap ".utf8) + url.bytes)
    let reason =
      plan.siteIndex(of: url) == nil
      ? .scope : objection ?? url.excess ?? verdict(on: url, isPage: false, obeysRobots: obeysRobots)
    if let reason { children.skip(key, reason) } else { children.add(url, step, once: key, meta: meta) }
    return reason
  }

  private mutating func verdict(on url: CrawlURL, isPage: Bool, obeysRobots: Bool) -> SkipReason? {
    guard !isOutOfSteps else { return .tooManyLinks }
    if !masks.isEmpty, plan.site(of: url)?.isStart != true, masks.contains(where: { $0.matches(url.text) }) {
      return .secret
    }
    var steps = CrawlLimits.stepsPerURL
    defer { stepsLeft -= CrawlLimits.stepsPerURL - steps }
    if isPage, plan.excludes(url, steps: &steps) { return .excluded }
    if obeysRobots, let reason = plan.robotsVerdict(on: url, steps: &steps) { return reason }
    // Only the origins of the start URLs receive credentials.
    guard isPage, plan.options.followsActions == false, plan.site(of: url)?.isStart == true else { return nil }
    steps -= CrawlLimits.actionStepsPerByte * url.bytes.count
    guard ActionLink.matches(url, on: self.url) else { return nil }
    children.recordAction(url)
    return .action
  }

  /// Whether a link from a dated page leads to a year that is out of bounds, and further from the present.
  private func isRunaway(from year: Int, to link: CrawlURL) -> Bool {
    guard plan.isInScope(link), let next = link.year else { return false }
    return next > max(year, plan.year + CrawlLimits.yearsAhead) || next < min(year, CrawlLimits.firstYear)
  }

  /// Pagination lists other items on each page, whereas an empty page has only the site's navigation.
  private func digest(of links: [Link], unlike shape: UInt64) -> Int {
    Int(links.reduce(0) { plan.isInScope($1.url) && $1.url.shape != shape ? $0 ^ $1.key.hash : $0 } >> 32)
  }

  // MARK: Resolving

  private func resolve(_ texts: [String], against base: ParsedURL?) -> [Link] {
    resolve(texts.map { PageLinks.Link(href: $0, isNofollow: false) }, against: base, except: nil)
  }

  /// Each `http` or `https` URL once, in order.
  private func resolve(_ links: [PageLinks.Link], against base: ParsedURL?, except own: OnceKey?)
    -> [Link]
  {
    var resolved: [Link] = []
    resolved.reserveCapacity(min(links.count, 1_024))
    var indexes = [UInt64: Int](minimumCapacity: min(links.count, 1_024))
    // Every link is at least as long as its base, so a long one would multiply the page's size.
    var bytesLeft = 2 * CrawlLimits.childBytes
    // Navigation bars and tables of contents repeat their links, and parsing is most of a link's cost.
    var spellings = [UInt64: Int?](minimumCapacity: min(links.count, 1_024))
    for link in links where resolved.count < TaskAdditions.countLimit && bytesLeft > 0 {
      let spelling = Self.spelling(of: link.href)
      if let known = spellings[spelling] {
        if let known, !link.isNofollow { resolved[known].isNofollow = false }
        continue
      }
      var position: Int?
      defer { spellings[spelling] = .some(position) }
      guard let parsed = ParsedURL(link.href, base: base) else {
        bytesLeft -= CrawlLimits.urlBytes
        continue
      }
      bytesLeft -= parsed.bytes.count
      guard let url = CrawlURL(parsed), case let key = url.key, key != own else { continue }
      // Of two spellings of one page, robots.txt or a pattern may forbid only the first.
      if let index = indexes[key.hash], resolved[index].url == url {
        if !link.isNofollow { resolved[index].isNofollow = false }
        position = index
      } else {
        (indexes[key.hash], position) = (resolved.count, resolved.count)
        resolved.append(Link(url: url, key: key, isNofollow: link.isNofollow))
      }
    }
    return resolved
  }

  /// The same for links that differ only in their fragments.
  private static func spelling(of href: String) -> UInt64 {
    var href = href
    return href.withUTF8 { bytes in
      TaskKey(bytes[..<(bytes.firstIndex(of: UInt8(ascii: "#")).map { $0 + 1 } ?? bytes.count)]).hash
    }
  }
}
