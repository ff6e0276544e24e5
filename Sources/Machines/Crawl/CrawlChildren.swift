import Clockwork
import JSON
package import Messages

/// The tasks that one task of a crawl (the parent) adds, and the URLs that it skips.
///
/// The parent offers links to the batch, which drops those whose deduplication key it already has, and those beyond a
/// quota (`max_pages` or `max_pages_per_site`). A `CrawlStep` is a task's crawl state.
///
/// An action link is a link that may log out or change data. An alias is another origin of the same site, such as its
/// `www` variant.
package struct CrawlChildren: Sendable {
  package private(set) var tasks: [ChildTask] = []
  /// The deduplication key of each link that gets no task, and the reason.
  package private(set) var skipped: [(key: OnceKey, reason: SkipReason)] = []
  /// All URLs that the parent has found, grouped by what happened to them, for its result. Nil unless the crawl lists
  /// its links.
  package private(set) var report: LinkReport?
  /// The skipped URLs, which a crawl that checks for dead links reports as unchecked. Nil in any other crawl.
  package private(set) var skipReport: LinkReport?
  /// Whether the children must wait until the batch's earlier tasks have ended.
  package private(set) var mustWait = false
  /// Whether these children alone use up a site's page quota, in which case reading the site's sitemaps is pointless.
  package private(set) var exhaustsQuota = false
  /// The sites with links that `isOmitted` has left out. Nil if there are none.
  package private(set) var omissions: OmittedLinks?
  /// Set in an offline crawl, which reads only from the response cache, to select the links that are not cached. These
  /// must not use up the user's page quotas, so they get no task, and are reported as skipped because of the quota.
  var isOmitted: (@Sendable (CrawlURL, CrawlStep.Kind) -> Bool)?
  /// For `mergeWarning`: the first link that is treated as a duplicate only because it differs from another link in a
  /// parameter that looks like a session id.
  private var suspectDuplicate: CrawlURL?
  /// The first few of the skipped action links.
  private var actions: [String] = []
  private var actionCount = 0

  private let plan: CrawlPlan
  /// The parent's rate limit in requests per second, which the children inherit.
  private let inheritedRate: Double?
  /// False if the parent may have been added before the `Crawl-delay` of its site was known.
  private let isInheritedRateKnown: Bool
  /// Whether the parent has the limit and the rate-limit key of an external site, which no child may inherit.
  private let isParentAtOtherSite: Bool
  /// The slot that the parent occupies in its site's page quota. If the parent redirects, the target takes over this
  /// slot instead of counting as a second page. `holder` is the hash of the parent's URL. Nil unless the parent is a
  /// start URL in a crawl with a quota for each site.
  private let parentSlot: (site: OnceKey, holder: OnceKey)?
  /// Counts the URLs offered for each site, so that no more are sent than the site's quota can accept.
  private var offers = SiteOffers()
  /// The total size of the JSON of `tasks`.
  private var byteCount = 0

  /// - Parameter parent: nil for the crawl's first task.
  init(_ plan: CrawlPlan, parent: (url: CrawlURL, kind: CrawlStep.Kind)?) {
    let index = parent.flatMap { plan.siteIndex(of: $0.url) }
    self.plan = plan
    inheritedRate = plan.rate(atSite: index)
    report = plan.options.listsLinks ? LinkReport() : nil
    skipReport = plan.options.checksLinks ? LinkReport() : nil
    if plan.options.maxPagesPerSite != nil, let parent, parent.kind == .start, let index {
      parentSlot = (plan.sites[index].key, parent.url.exactKey)
    } else {
      parentSlot = nil
    }
    isParentAtOtherSite = parent.map { plan.isAtOtherSite($0.url) } == true
    // The task that requests a new alias is added before the alias's robots.txt has been read. So unless the parent is
    // an ordinary page, it may lack the rate limit of an alias that has a `Crawl-delay`.
    isInheritedRateKnown =
      parent?.kind == .page || index.map { plan.sites[$0].aliasOf == nil || plan.sites[$0].delay == nil } != false
  }

  var isFull: Bool { tasks.count >= CrawlLimits.links || byteCount >= CrawlLimits.childBytes }

  mutating func skip(_ link: FoundLink, _ reason: SkipReason) {
    count(link, as: reason)
    report?.add(link.url, to: reason.rawValue)
    skipReport?.add(link.url, to: reason.rawValue)
  }

  /// Adds the link to `skipped`, but not to the reports.
  private mutating func count(_ link: FoundLink, as reason: SkipReason) {
    // Tasks and skipped URLs share one limit, of which `CrawlLimits.links` is reserved for tasks.
    if skipped.count < TaskAdditions.maxCount - CrawlLimits.links { skipped.append((link.key, reason)) }
  }

  /// Reports the link as if the batch had dropped it because of a quota.
  private mutating func omit(_ link: FoundLink, isPage: Bool, hasSiteQuota: Bool) {
    count(link, as: hasSiteQuota ? .maxPagesPerSite : .maxPages)
    if isPage { recordOffer(of: link) }
    guard hasSiteQuota, let site = plan.site(of: link.url) else { return }
    omissions = omissions ?? OmittedLinks()
    omissions?.add(site)
  }

  /// Records a link that has the same deduplication key as the page that contains it.
  mutating func recordDuplicate(_ link: FoundLink) { recordOffer(of: link) }

  /// Lists the link in `report` as offered to the batch, and updates `suspectDuplicate`.
  private mutating func recordOffer(of link: FoundLink) {
    report?.add(link.url, to: link.isIncluded ? LinkReport.included : LinkReport.offered)
    if link.isDoubtfulDuplicate, suspectDuplicate == nil { suspectDuplicate = link.url }
  }

  /// Records a skipped action link for `actionWarning`.
  mutating func recordAction(_ url: CrawlURL) {
    actionCount += 1
    guard actions.count < CrawlLimits.namedActions, case let name = ActionLink.name(of: url) else { return }
    if !actions.contains(name) { actions.append(name) }
  }

  /// Nil if no action link was skipped.
  package var actionWarning: String? { actions.isEmpty ? nil : ActionLink.warning(count: actionCount, naming: actions) }

  /// A warning that different pages may have been treated as one, or nil. It omits the parameter's values, which may be
  /// credentials.
  package var mergeWarning: String? {
    guard let url = suspectDuplicate, let name = url.guessedSessionID?.prefix(while: { $0 != .equals }) else {
      return nil
    }
    let path = url.path.prefix { $0 != UInt8(ascii: ";") }
    let parameter = String(decoding: name, as: UTF8.self)
    return "links to \(String(decoding: path.prefix(100), as: UTF8.self)) count as one page, because their values of "
      + "\(parameter) look like session ids; if they are different pages, pass '\(parameter)=' to --include, "
      + "with --max-pages in case the site makes up such values"
  }

  /// Adds a child task for the link, unless a size limit, a quota or `isOmitted` prevents that.
  ///
  /// - Parameters:
  ///   - meta: the child's `meta` member; nil keeps the parent's.
  ///   - waits: sets `mustWait`, unless the link is skipped.
  mutating func add(_ link: FoundLink, _ step: CrawlStep, meta: JSONValue?, waits: Bool = false) {
    guard !isFull else { return skip(link, .tooManyLinks) }
    let siteQuota = siteQuota(for: link.url, step)
    // Sitemaps and deferred redirect targets (`moved`) are not pages, so `max_pages` does not count them.
    let isInOutput = step.kind != .sitemap && step.kind != .moved
    // `isOmitted` applies only to links that would count toward a quota that the user has set, and never to start URLs.
    if siteQuota != nil || isInOutput && plan.options.hasMaxPages, step.kind != .start,
      isOmitted?(link.url, step.kind) == true
    {
      return omit(link, isPage: isInOutput, hasSiteQuota: siteQuota != nil)
    }
    let verdict = siteQuota.map { offers.offer(link.key, under: $0) }
    guard verdict != .surplus else { return skip(link, .maxPagesPerSite) }
    if isInOutput { recordOffer(of: link) }
    mustWait = mustWait || waits
    var step = step
    step.site = plan.row
    let json = task(for: link.url, step, meta: meta)
    byteCount += json.bytes.count
    let quota = isInOutput ? plan.options.maxPages : nil
    tasks.append(ChildTask(.parentPatch(json), once: link.key, quota: quota, siteQuota: siteQuota))
    if verdict == .exhausting, isInOutput, let siteQuota { markExhausted(siteQuota) }
  }

  /// Returns the per-site quota that the batch must count the URL against. Returns nil if none applies, as for a page
  /// outside the crawl's origins.
  private func siteQuota(for url: CrawlURL, _ step: CrawlStep) -> SiteQuota? {
    guard let limit = plan.options.maxPagesPerSite, step.kind != .moved else { return nil }
    guard step.kind != .sitemap else {
      // Sitemaps have their own quota. Without it, a crawl of a few pages could fetch the thousands of sitemaps of an
      // index.
      // With a separate site for each input row, sitemaps at any origin count toward the row's site.
      let site = plan.row == nil ? url.siteKey : plan.sites.first?.key ?? url.siteKey
      return SiteQuota(site: OnceKey(hash: TaskKey.mix(site.hash)), limit: limit + CrawlLimits.sitemapsPerOrigin)
    }
    let site = plan.site(of: url)?.key
    // The target of a start URL's redirect takes over its slot. If the plan lacks that origin, it is a new alias.
    if step.kind == .start, let parentSlot, (site ?? parentSlot.site) == parentSlot.site {
      return SiteQuota(site: parentSlot.site, limit: limit, replaced: parentSlot.holder)
    }
    return site.map { SiteQuota(site: $0, limit: limit) }
  }

  /// Marks the site's new tasks so that they skip link extraction, which is much of a page's cost. The first task still
  /// extracts links, because another start URL of the site may yet free a slot in the quota.
  private mutating func markExhausted(_ quota: SiteQuota) {
    exhaustsQuota = true
    for index in tasks.indices.filter({ tasks[$0].siteQuota?.site == quota.site }).dropFirst() {
      tasks[index].changeStep { if $0.kind == .page { $0.exhaustedQuota = quota.limit } }
    }
  }

  /// Returns the child task's JSON, as a patch to the parent task: the child inherits every member that is left out.
  private func task(for url: CrawlURL, _ step: CrawlStep, meta: JSONValue?) -> JSONValue {
    var buffer: [UInt8] = []
    buffer.reserveCapacity(2 * url.bytes.count + (meta?.bytes.count ?? 0) + (step.site?.json.bytes.count ?? 0) + 96)
    var writer = JSONWriter(appendingTo: buffer)
    let text = url.text
    let rate = plan.rate(atSite: plan.siteIndex(of: url))
    writer.object { task in
      task.member("id", text)
      if let meta { task.member("meta", meta) }
      task.key("args")
      task.object { args in
        args.member("url", text)
        args.key("crawl")
        step.write(plan.revision, into: &args)
      }
      let leavesSite = step.kind == .external && plan.isAtOtherSite(url)
      // The child cannot inherit the parent's limit if either of them is at an external site.
      if leavesSite || isParentAtOtherSite, !plan.requestLimit.hasCustomKey {
        return replaceLimit(in: &task, rate: rate, otherOrigin: leavesSite ? url.origin : nil)
      }
      guard rate != inheritedRate || !isInheritedRateKnown else { return }
      if !plan.requestLimit.hasCustomKey { task.member("key", "@host") }
      // The highest rate means "no limit", and replaces the inherited one.
      task.object("limit") { $0.member("rate_per_s", rate ?? TaskLimit.rateRange.upperBound) }
    }
    return JSONValue(trusted: writer.bytes[...])
  }

  /// Writes the task's limit and its rate-limit key. An external site gets a fixed concurrency, because an adaptive
  /// limit would wait for that site after a 429 or an outage. Its key is its origin, because it may share a host with
  /// the crawled site.
  private func replaceLimit(in task: inout JSONWriter, rate: Double?, otherOrigin: String?) {
    var limit = plan.requestLimit.limit
    limit.ratePerSecond = rate
    if otherOrigin != nil {
      limit = TaskLimit(ratePerSecond: rate, concurrency: min(limit.concurrency ?? .max, CrawlLimits.otherSiteRequests))
    }
    task.member("key", otherOrigin ?? "@host")
    task.object("limit") { members in
      members.member("rate_per_s", limit.ratePerSecond.map(JSONValue.double) ?? .null)
      members.member("concurrency", limit.concurrency.map(JSONValue.int) ?? .null)
      members.member("auto", limit.isAuto ? JSONValue.bool(true) : .null)
      members.member("outage_timeout_s", limit.outageTimeout.map { JSONValue.double($0.inSeconds) } ?? .null)
    }
  }

  /// Returns a child's `meta` member, which holds its link depth and the page that linked to it.
  static func meta(depth: Int, referrer: CrawlURL?) -> JSONValue {
    .object(capacity: 32 + (referrer?.bytes.count ?? 0)) {
      $0.member("depth", depth)
      $0.member("referrer", referrer.map { JSONValue.string($0.text) } ?? .null)
    }
  }
}
