package import HTML
package import HTTP
import JSON
package import Messages

/// Decides, for one task of a crawl, which of the URLs that it has found become tasks (its children).
///
/// The batch accepts one task for each key, which is a hash of the normalized URL. A link is "taken" if the batch
/// already has its task. A link's `objection` is a reason to skip it that the caller has already found.
///
/// A `CrawlStep` is a task's crawl state, whereas `steps` is a work budget for pattern matching. An alias is another
/// origin of a site, such as its `www` variant. A link check is a crawl that looks for dead links.
///
/// A choice is a language or region cookie. It is kept out of the crawl's shared cookie jar, and is instead passed to
/// the task's children in their `meta`, as a mark (`ChoiceMark`).
package struct LinkFilter: Sendable {
  package private(set) var children: CrawlChildren
  /// Whether the response came from a public address. If so, its links to other sites may not lead to private ones.
  package var isAtPublicAddress = true
  /// The choices that this task has received, from which `childMark` is built.
  package var choices: [LocaleChoice] = []
  /// Whether the task has a `ChoiceMark`, which its children inherit.
  package var isMarked = false
  /// The new mark for the children, or nil if they need none.
  private var childMark: ChoiceMark?
  private var plan: CrawlPlan
  private var resolver: LinkResolver
  /// The URL of the task whose links are filtered.
  private let url: CrawlURL
  private let step: CrawlStep
  /// Matchers for the user's secrets. A link that contains a secret is followed only to a start URL's origin.
  private let masks: [SecretMask]

  /// - Parameters:
  ///   - step: nil for the crawl's first task.
  ///   - steps: the budget for matching rules and patterns. The URLs beyond it are skipped.
  package init(_ plan: CrawlPlan, at url: CrawlURL, step: CrawlStep?, masks: [SecretMask], steps: Int) {
    children = CrawlChildren(plan, parent: step.map { (url, $0.kind) })
    self.plan = plan
    self.url = url
    self.masks = masks
    resolver = LinkResolver(plan, steps: steps)
    self.step = step ?? CrawlStep(.start, crawl: plan.id)
  }

  package var isOutOfSteps: Bool { resolver.stepsLeft <= 0 }

  /// Gives matching links no task if they would count toward `max_pages` or `max_pages_per_site`. An offline crawl uses
  /// this for pages that are not in its cache. Start URLs are exempt.
  package mutating func omit(where isOmitted: @escaping @Sendable (CrawlURL, CrawlStep.Kind) -> Bool) {
    children.isOmitted = isOmitted
  }

  // MARK: Starting

  /// Adds a task for a start URL. It gets one even if the crawl's rules forbid it, so that its result shows the
  /// refusal.
  package mutating func start(at url: CrawlURL) {
    children.add(resolver.link(to: url), step, meta: CrawlChildren.meta(depth: 0, referrer: nil))
  }

  /// Adds the sitemaps that a site's robots.txt names, or else `/sitemap.xml`, which at a preview is under the
  /// site's own path.
  ///
  /// - Parameter isPublic: whether the site has a public address.
  package mutating func start(sitemaps: [String], of origin: String, isPublic: Bool) {
    let robots = CrawlURL(origin + "/robots.txt")
    let meta = CrawlChildren.meta(depth: 0, referrer: sitemaps.isEmpty ? nil : robots)
    var next = CrawlStep(.sitemap, crawl: plan.id)
    next.isOfPublicSite = isPublic
    let conventional = (plan.options.preview?.start.directory ?? "") + "/sitemap.xml"
    for link in resolver.resolve(sitemaps.isEmpty ? [conventional] : sitemaps, against: ParsedURL(origin)) {
      add(sitemap: link, next, meta: meta, obeysRobots: sitemaps.isEmpty)
    }
  }

  // MARK: Responses

  /// Adds tasks for a page's links.
  ///
  /// - Parameters:
  ///   - selection: the links to follow; nil follows all. Unselected links are still used to detect crawler traps.
  ///   - decoder: the decoder for the page's charset; nil for UTF-8.
  ///   - isTaken: returns true only for the `CrawlStep.onceKey` of one of the batch's tasks. Such a link is left out.
  package mutating func follow(
    _ page: PageLinks, only selection: LinkSelection? = nil, isNofollow: Bool, decoder: CharsetDecoder? = nil,
    isTaken: (OnceKey) -> Bool
  ) {
    let declared = declaredBase(of: page)
    let untaken = untakenLinks(among: selection?.links ?? page.links, base: declared, isTaken)
    guard !untaken.isEmpty || step.withheldLink != nil else { return }
    resolver.decoder = decoder
    let base = declared ?? ParsedURL(url.bytes)
    let ownLink = resolver.link(to: url)
    let links = resolver.resolve(untaken, against: base)
    func linksInScope() -> [FoundLink] {
      let all =
        selection == nil && untaken.count == page.links.count ? links : resolver.resolve(page.links, against: base)
      return all.filter { $0.key != ownLink.key && plan.isInScope($0.url) }
    }
    if !choices.isEmpty {
      // The links that the batch has taken count too, or the mark would depend on the order of the pages.
      let all = untaken.count == page.links.count ? links : resolver.resolve(page.links, against: base)
      markChildren(unlessSpelledBy: all.lazy.filter { $0.key != ownLink.key }.map(\.url))
    }
    var chains = ChainRules(plan, at: url, step: step, itemsHash: selection?.itemsHash)
    var meta = JSONValue?.none
    for link in links where link.exactKey != ownLink.exactKey && !isTaken(link.exactKey) {
      guard link.key != ownLink.key else {
        children.recordDuplicate(link)
        continue
      }
      var next = CrawlStep(.page, crawl: plan.id, depth: step.depth + 1)
      let trap = chains.extend(to: link.url, &next, links: linksInScope)
      // A link that is withheld as a suspected trap may be followed later, so it must be among the selected links too.
      if selection != nil, let withheld = next.withheldLink, !links.contains(where: { $0.url == withheld }) {
        next.withheldLink = step.withheldLink
      }
      let objection: SkipReason? =
        if obeysNofollow(of: link, onPage: isNofollow) {
          .nofollow
        } else if next.depth > plan.options.depth ?? .max {
          .depth
        } else {
          link.isIncluded ? nil : trap
        }
      meta = meta ?? CrawlChildren.meta(depth: next.depth, referrer: url)
      add(page: link, next, meta: meta, objection: objection)
    }
    // An earlier page may have withheld a link as a suspected calendar trap, which this page's content now disproves.
    // That link keeps this page's depth and referrer, because the earlier page links to both.
    guard let (released, next) = chains.releasedLink(links: linksInScope) else { return }
    add(page: resolver.link(to: released), next, meta: nil, objection: nil)
  }

  /// Adds tasks for the URLs that `follow` has left out, such as assets. Call it after `follow` in a crawl that checks
  /// links.
  ///
  /// - Parameters:
  ///   - isSelective: whether `follow` had a selection. Unselected links are then checked, but their pages are not
  ///     read.
  ///   - isTaken: as for `follow`.
  package mutating func check(
    _ page: PageReferences, isSelective: Bool, isNofollow: Bool, decoder: CharsetDecoder? = nil,
    isTaken: (OnceKey) -> Bool
  ) {
    let declared = declaredBase(of: page.links)
    let others =
      isSelective ? page.links.links.map { PageLinks.Link(href: $0.href, isNofollow: isNofollow || $0.isNofollow) } : []
    let references = others + page.assets.map { PageLinks.Link(href: $0, isNofollow: false) }
    let untaken = untakenLinks(among: references, base: declared, isTaken)
    guard !untaken.isEmpty else { return }
    resolver.decoder = decoder
    // An asset's URL may also be linked as a page elsewhere. If its task may read it as a page, one task serves both.
    let mayRead = !isSelective && (!isNofollow || plan.options.ignoresRobots)
    let coveredKeys = Set(children.tasks.compactMap(\.once) + [resolver.link(to: url).key])
    let next = CrawlStep(mayRead ? .page : .check, crawl: plan.id, depth: step.depth + 1)
    let meta = CrawlChildren.meta(depth: next.depth, referrer: url)
    for link in resolver.resolve(untaken, against: declared ?? ParsedURL(url.bytes))
    where !coveredKeys.contains(link.key) && !isTaken(link.exactKey) {
      let objection: SkipReason? =
        obeysNofollow(of: link, onPage: false) ? .nofollow : next.depth > plan.options.depth ?? .max ? .depth : nil
      add(page: link, next, meta: meta, objection: objection)
    }
  }

  /// The absolute URL that the page's links are relative to.
  package func base(of page: PageLinks) -> String { declaredBase(of: page)?.text ?? url.text }

  /// The URL in the page's `<base>` element, if it has one.
  private func declaredBase(of page: PageLinks) -> ParsedURL? {
    page.base.flatMap { ResolvedLink($0, base: ParsedURL(url.bytes), preview: plan.options.preview)?.url }
  }

  /// Leaves out the links that the batch has taken, if they are simple enough to be hashed without resolving them.
  @inline(__always)
  private func untakenLinks(among links: [PageLinks.Link], base: ParsedURL?, _ isTaken: (OnceKey) -> Bool)
    -> [PageLinks.Link]
  {
    guard plan.options.preview?.movesPaths != true else { return links }
    // `PlainLinks` computes the key of a simple link from its text, and returns nil for any other link.
    let plain = (base.map { CrawlURL($0) } ?? url).map(PlainLinks.init)
    return links.filter { plain?.key(of: $0.href).map(isTaken) != true }
  }

  /// Whether the link is skipped because it or its page (`onPage`) is marked `nofollow`. A link check ignores
  /// `nofollow` on links to other sites, where it only withholds an endorsement.
  private func obeysNofollow(of link: FoundLink, onPage: Bool) -> Bool {
    (onPage || link.isNofollow) && !plan.options.ignoresRobots && !plan.isAtOtherSite(link.url)
  }

  /// Adds a task for the target of a redirect. The target replaces this task's URL, so it keeps the depth and the
  /// referrer.
  ///
  /// - Parameter source: nil if the target is to be judged like a link.
  /// - Returns: why the target is not crawled, if it is not.
  @discardableResult
  package mutating func redirect(to target: CrawlURL, from source: RedirectSource? = nil) -> SkipReason? {
    let shortHash = CrawlStep.shortHash
    var next = step.redirected(from: url)
    if plan.site(of: target) != nil {
      next.redirectSource = nil
    } else if let own = ParsedURL(url.bytes), ParsedURL(target.bytes).map(own.staysAtServer) != true {
      next.redirectSource = source
    }
    var link = resolver.link(to: target)
    let ownLink = resolver.link(to: url)
    if step.redirects == 0 {
      next.firstKey = shortHash(ownLink.key)
      next.firstURL = shortHash(ownLink.exactKey)
    }
    // Only the first and the previous URL of the chain are known, so the redirect limit ends any other loop.
    let isLoop = target == url || [next.firstURL, step.previousURL].contains(shortHash(link.exactKey))
    let isTrap = next.redirects > CrawlLimits.redirects && !link.isIncluded
    let objection: SkipReason? = isLoop || isTrap ? .redirects : nil
    guard step.kind != .sitemap else {
      return add(sitemap: link, next, meta: nil, obeysRobots: true, objection: objection)
    }
    if let alias = plan.unknownAlias(at: target) {
      if step.kind == .start {
        // The target's own task reads the robots.txt of the alias, and adds it to the batch's plan.
        plan = plan.adding(alias)
      } else if step.kind == .page, step.depth == 0, plan.row == nil, objection == nil, link.url.exceededLimit == nil {
        // This page came from a sitemap, so a start URL that is still running may yet make the alias part of the scope.
        // The target waits for the batch's earlier tasks, and is evaluated again then.
        next.kind = .moved
        link.key = OnceKey(Array("moved ".utf8) + target.bytes)
        children.add(link, next, meta: nil, waits: true)
        return nil
      }
    }
    // An external URL may redirect into the scope. If it does not, `add(page:)` makes the target external again.
    if step.kind == .external { next.kind = .page }
    markChildren(unlessSpelledBy: [target])
    // A redirect that only changes a session id has the key of an earlier URL in its chain. It gets a separate key, or
    // the batch would drop it as a duplicate.
    if link.key == ownLink.key || shortHash(link.key) == next.firstKey {
      link.key = OnceKey(Array("exactly ".utf8) + target.bytes)
    }
    let verdict = add(page: link, next, meta: nil, objection: objection)
    return verdict ?? (plan.isInScope(target) ? nil : .scope)
  }

  /// Evaluates the task's own URL again, as an ordinary page. Used by a redirect target that has waited for the start
  /// URLs (`moved`), and by a task that checks whether a page was removed (`probe`).
  package mutating func reevaluate() {
    var next = step
    next.kind = .page
    add(page: resolver.link(to: url), next, meta: nil, objection: nil)
  }

  /// Adds tasks for a sitemap's entries. Its pages have depth 0, like start URLs.
  package mutating func list(_ sitemap: Sitemap) {
    let meta = CrawlChildren.meta(depth: 0, referrer: url)
    for (index, link) in resolver.resolve(sitemap.locations, against: ParsedURL(url.bytes)).enumerated() {
      if sitemap.isIndex {
        var next = CrawlStep(.sitemap, crawl: plan.id, depth: step.depth + 1)
        next.isOfPublicSite = step.isOfPublicSite
        let objection: SkipReason? =
          next.depth > CrawlLimits.sitemapIndexes ? .depth : index >= plan.options.maxPages ? .tooManyLinks : nil
        add(sitemap: link, next, meta: meta, obeysRobots: true, objection: objection)
      } else {
        let objection: SkipReason? = plan.isInScope(link.url) ? nil : .scope
        add(page: link, CrawlStep(.page, crawl: plan.id), meta: meta, objection: objection)
      }
    }
  }

  // MARK: Deciding

  /// Sets the children's mark. A choice is left out if the site's URLs contain its value, such as `fr`, because the
  /// site then needs no cookie for it.
  private mutating func markChildren(unlessSpelledBy urls: some Collection<CrawlURL>) {
    let unspelled = choices.filter { choice in
      !urls.contains { plan.siteIndex(of: $0) != nil && choice.isSpelled(by: $0) }
    }
    childMark = ChoiceMark(unspelled)
  }

  /// Adds a child with the appropriate mark. Newly marked children wait for the batch's other tasks, so that an
  /// unmarked link to the same page takes precedence. A mark is never passed to another site.
  private mutating func addChild(_ link: FoundLink, _ step: CrawlStep, meta: JSONValue?) {
    guard isMarked || childMark != nil else { return children.add(link, step, meta: meta) }
    if let site = plan.site(of: link.url), site.key != plan.site(of: url)?.key {
      return children.add(link, step, meta: isMarked ? ChoiceMark.removing(from: meta) : meta)
    }
    children.add(link, step, meta: childMark?.adding(to: meta) ?? meta, waits: childMark != nil)
  }

  /// Adds a task for a link to a page or an external URL, or records the link as skipped.
  ///
  /// - Returns: why the link was skipped, or nil if it was passed on to `children`.
  @discardableResult
  private mutating func add(page link: FoundLink, _ step: CrawlStep, meta: JSONValue?, objection: SkipReason?)
    -> SkipReason?
  {
    var step = step
    var link = link
    if !plan.isInScope(link.url) {
      step.kind = .external
      // Normalizing URLs keeps a crawl from endless variants of its own pages. At other sites, it would only hide dead
      // links.
      if plan.isAtOtherSite(link.url) {
        link.key = link.exactKey
        link.isDoubtfulDuplicate = false
      }
      // An external URL gets a separate key if its origin may yet join the scope as an alias, or may be the site of
      // another input row. The page then still needs a task that reads it.
      if plan.options.checksExternal, plan.row != nil || plan.unknownAlias(at: link.url) != nil {
        link.key = link.key.forCheck
      }
    } else if step.kind == .check {
      link.key = link.key.forCheck
    }
    if plan.guardsAddresses { step.isOfPublicSite = step.kind == .external && comesFromPublicSite(link.url) }
    let isUnwanted = step.kind == .external && !plan.checks(external: link.url)
    var reason = isUnwanted ? .scope : objection ?? skipReason(on: link, isPage: true, obeysRobots: true)
    // A link check reports skipped links as unchecked, but ignores excluded ones. So `excluded` takes precedence over
    // any other reason.
    if plan.options.checksLinks, reason != nil, !isUnwanted, reason != .excluded, isExcluded(link) {
      reason = .excluded
    }
    if let reason { children.skip(link, reason) } else { addChild(link, step, meta: meta) }
    return reason
  }

  /// Like `add(page:)`, but for a sitemap, to which the scope, `exclude` patterns and marks do not apply.
  @discardableResult
  private mutating func add(
    sitemap link: FoundLink, _ step: CrawlStep, meta: JSONValue?, obeysRobots: Bool, objection: SkipReason? = nil
  ) -> SkipReason? {
    // A sitemap gets a separate key, because a page may link to it too, and that link needs its own result. The key
    // also includes the scope, so the sitemap is read again for each new alias, or for each input row that shares it.
    var link = link
    let scope = plan.row == nil ? String(repeating: "+", count: plan.aliasCount) : plan.sites.map(\.name).joined()
    link.key = OnceKey(Array(("sitemap " + scope).utf8) + link.url.bytes)
    // A step of the first revision cannot record that a public site led to it, which SSRF protection needs. So sitemaps
    // at other origins are skipped.
    let isForeign = plan.revision == .first && plan.siteIndex(of: link.url) == nil
    let reason = isForeign ? .scope : objection ?? skipReason(on: link, isPage: false, obeysRobots: obeysRobots)
    if let reason { children.skip(link, reason) } else { children.add(link, step, meta: meta) }
    return reason
  }

  /// Whether a public site has supplied this external link, which therefore may not lead to a private address.
  private func comesFromPublicSite(_ link: CrawlURL) -> Bool {
    guard !plan.options.checksLinks else { return isAtPublicAddress && plan.isAtOtherSite(link) }
    // A private site's link may lead back into its network through a public redirect.
    return isAtPublicAddress && (step.kind != .external || step.isOfPublicSite)
  }

  /// Whether the crawl's exclusions match the link. The matching is charged to the work budget.
  private mutating func isExcluded(_ link: FoundLink) -> Bool {
    guard !isOutOfSteps else { return false }
    var steps = CrawlLimits.stepsPerURL
    defer { resolver.stepsLeft -= CrawlLimits.stepsPerURL - steps }
    return plan.excludes(link.url, decoder: resolver.decoder, steps: &steps)
  }

  /// Returns why the link is skipped under the limits, patterns and robots.txt, or nil if it may be requested.
  private mutating func skipReason(on link: FoundLink, isPage: Bool, obeysRobots: Bool) -> SkipReason? {
    let url = link.url
    if let excess = url.exceededLimit, !link.isIncluded || url.bytes.count > CrawlLimits.includedURLBytes {
      return excess
    }
    guard !isOutOfSteps else { return .tooManyLinks }
    // A secret may be sent only to the origin of a start URL.
    if !masks.isEmpty, plan.site(of: url)?.isStart != true, masks.contains(where: { $0.matches(url.text) }) {
      return .secret
    }
    var steps = CrawlLimits.stepsPerURL
    defer { resolver.stepsLeft -= CrawlLimits.stepsPerURL - steps }
    if isPage, plan.excludes(url, decoder: resolver.decoder, steps: &steps) { return .excluded }
    if obeysRobots, let reason = plan.robotsVerdict(on: url, steps: &steps) { return reason }
    guard isPage, plan.options.followsActions == false, plan.sendsCredentials(to: url) else { return nil }
    steps -= CrawlLimits.actionStepsPerByte * url.bytes.count
    guard ActionLink.matches(url, on: self.url) else { return nil }
    children.recordAction(url)
    return .action
  }
}

extension OnceKey {
  /// A separate key for a task that requests a URL without reading it, so that the batch still accepts a task that
  /// reads it.
  fileprivate var forCheck: OnceKey { OnceKey(hash: TaskKey.mix(hash)) }
}
