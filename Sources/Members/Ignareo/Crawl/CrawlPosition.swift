internal import Crawl
internal import Fetch
internal import HTTP
internal import JSON
internal import Messages
internal import Net

/// A task's position in its crawl, which determines what the task may request and how the response is processed.
///
/// - The `CrawlStep` gives the kind of URL (start URL, page, sitemap, external link and so on) and its depth.
/// - The `CrawlPlan` holds the options and sites that all tasks of the crawl share.
/// - A site is an origin that the crawl covers. An alias is an origin to which a start URL redirects.
/// - `crawl.row` is set if each row of the job's input is crawled as a separate site.
/// - An action link is a link that probably changes something, such as a logout.
struct CrawlPosition: Sendable {
  private(set) var step: CrawlStep
  private(set) var url: CrawlURL
  private(set) var crawl: CrawlPlan
  /// The deduplication keys of the batch's tasks that this node has already received. A link with such a key needs no
  /// new task.
  let receivedKeys: ReceivedKeys.Scope?
  /// Nil if the request does not use the crawl's cookie jar.
  var cookies: CrawlCookies?
  /// Looks up which links are cached. Set only in an offline crawl with a page limit.
  var storedPages: StoredPages?
  /// Whether a redirect loop may still be the site's test for cookie support (`CrawlVisit.CookieTest`).
  private var mayTestCookies = true
  /// The robots.txt of the row's site. Set only for a start URL that adds that site's sitemaps.
  private var robots: RobotsFetch?
  /// Whether the crawl is logged in, which means that its requests use credentials or a secret.
  private let hasCredentials: Bool
  /// Records what kind of address the request went to. Nil if the task cannot lead outside the crawl's sites.
  private let addresses: AddressLog?

  /// Returns nil if the crawl's rules have changed since the task was added, and forbid its URL.
  init?(_ step: CrawlStep, at url: CrawlURL, in crawl: CrawlPlan, hasCredentials: Bool, _ context: TaskContext)
    throws(TaskFailure)
  {
    guard let kind = crawl.kind(of: step, at: url) else { return nil }
    // A crawl that an older release started (`followsActions` is nil) may have tasks for action links, so they are
    // skipped here.
    if crawl.options.followsActions == nil, hasCredentials, kind == .page || kind == .external,
      crawl.site(of: url)?.isStart == true, ActionLink.matches(url)
    {
      context.run.shared.warn(.actionLinks, ActionLink.warning(count: 1, naming: [ActionLink.name(of: url)]))
      return nil
    }
    // A page has no site if its origin did not fit into the plan, whose size is limited.
    guard kind != .page || crawl.site(of: url) != nil else {
      throw TaskFailure(.tooLarge, "the rules of all origins together are too large; crawl \(url.origin) separately")
    }
    // From here on, the step has the kind that the crawl's current rules give it.
    var step = step
    step.kind = kind
    addresses = crawl.options.checksLinks || crawl.options.checksExternal || kind == .sitemap ? AddressLog() : nil
    receivedKeys = context.run.shared.batch?.caches.receivedKeys
    self.step = step
    self.url = url
    self.crawl = crawl
    self.hasCredentials = hasCredentials
  }

  /// Whether the request gets the crawl's cookies even if its URL is an action link. A logged-in crawl has tasks for
  /// action links only if `follow_actions` is set.
  var allowsActionCookies: Bool { step.kind == .start || hasCredentials && crawl.sendsCredentials(to: url) }

  /// Whether the task checks a link to another site.
  var isAtOtherSite: Bool { step.kind == .external && crawl.isAtOtherSite(url) }

  /// Whether the page is read for the element IDs that URL fragments refer to. A link check does this for every page on
  /// the crawl's origins, even outside the crawl's scope.
  var checksAnchors: Bool { crawl.options.checksLinks && !isAtOtherSite }

  /// Whether the request was blocked because a public site pointed it at a private address (SSRF protection).
  var wasRefused: Bool { addresses?.hasRefusal == true }

  /// False for the kinds whose URL is only checked: links outside the scope, and links that the crawl may not read.
  var followsLinks: Bool { step.kind != .external && step.kind != .check }

  /// Whether the response is a file of a directory at one of its other URLs, such as `/guide/index.html` for `/guide/`.
  /// The task of the file's own URL checks its links.
  func isDuplicateFile(_ response: HTTPClientResponse) -> Bool {
    crawl.options.preview?.isDirectory == true && CrawlURL(response.url)?.literalKey != url.literalKey
  }

  /// The position after a redirect that this task follows itself.
  func redirected(to target: CrawlURL) -> CrawlPosition {
    var next = self
    next.step = step.redirected(from: url)
    next.url = target
    next.mayTestCookies = false
    return next
  }

  /// Prepares the request of a start URL. Adds its origin to the crawl if that is new, and checks the URL against
  /// robots.txt, which no `LinkFilter` has done yet.
  mutating func prepareStartURL(with request: FetchRequest, _ context: TaskContext) async throws {
    if crawl.row != nil {
      try await prepareStartURL(atRowWith: RowPlanner(crawl.options, like: request, context))
    } else if let alias = crawl.unknownAlias(at: url) {
      crawl = try await CrawlAlias.add(alias, to: crawl, at: url, step: step, request, context)
    }
    if hasCredentials, let site = crawl.site(of: url), site.aliasOf != nil, !crawl.sendsCredentials(to: url) {
      context.run.shared.warn(
        .headersWithheld,
        "a start URL redirects to \(site.name), which is crawled without the credentials; to send them, start there")
    }
    guard crawl.robotsVerdict(on: url) != nil else { return }
    let cause =
      crawl.site(of: url)?.failure.map { "is unreachable, which forbids the site: \($0)" } ?? "disallows this URL"
    throw TaskFailure(
      .rejected, "\(url.origin)/robots.txt \(cause); for your own site, use --ignore-robots", isRetryable: false)
  }

  /// The variant for a row that is crawled as a separate site. It adds an alias only to this task's copy of the plan,
  /// and gets the site's robots.txt for `addSitemaps`.
  private mutating func prepareStartURL(atRowWith planner: RowPlanner) async throws {
    if var alias = crawl.unknownAlias(at: url) {
      try await planner.addRules(to: &alias)
      crawl = crawl.adding(alias)
    }
    if crawl.options.readsSitemaps, let site = crawl.site(of: url) { robots = try await planner.robots(of: site) }
  }

  /// Adds the site's sitemaps as child tasks. Call this for a response that is not a redirect, after its links have
  /// been added.
  func addSitemaps(after page: Page, to output: inout PageOutput) {
    // Sitemaps are pointless if the page's own links already use up the site's page quota.
    guard let robots, !output.exhaustsQuota, let site = crawl.site(of: url) else { return }
    var filter = filter(for: page, steps: .max)
    robots.addSitemaps(of: site, to: &filter)
    output.add(filter.children)
  }

  /// Runs a task of kind `moved`, which sends no request. Its URL is the target of a redirect to a possible alias, and
  /// is filtered again after the start URLs have shown whether that origin is in scope.
  func reevaluate(_ context: TaskContext) throws -> JSONValue {
    var filter = LinkFilter(crawl, at: url, step: step, masks: context.run.shared.masks, steps: .max)
    filter.reevaluate()
    context.run.shared.begin()
    var output = PageOutput()
    output.add(filter.children)
    try output.commit(to: context)
    return JSONValue.object { $0.member("crawl", "moved") }.appending(membersOf: output.reports ?? .null)
  }

  /// Builds the fetch pipeline for this kind of URL: which statuses count as success, and how the response is
  /// processed.
  func pipeline(for plan: FetchPlan, following selectors: LinkSelectors?, _ context: TaskContext) -> FetchPipeline {
    var plan = plan
    plan.request.restrict(to: crawl.site(of: url))
    // A sitemap or external link that was found on a public site must not reach a private address (SSRF protection).
    plan.request.forbidsPrivateAddresses = step.isOfPublicSite && crawl.site(of: url) == nil
    switch step.kind {
    // A missing page is only reported, but a missing start URL or sitemap is a failure. `crawled`, the default, accepts
    // 404 and 410 in addition to the statuses below 400 (`belowErrors`).
    case .start: if plan.request.expected == .crawled { plan.request.expected = .belowErrors }
    case .sitemap:
      plan.request.expected = .belowErrors
      plan.request.maxBodyBytes = CrawlLimits.sitemapBytes
      plan.save = nil
      plan.extraction = nil
      plan.markdown = nil
      plan.request.headers.remove("accept-encoding")
    case .external, .check:
      plan.save = nil
      plan.markdown = nil
      if checksAnchors { plan.extraction = nil }
    case .probe:
      // Accepts each status that shows whether the page exists, which is any below 500 except 429.
      plan.request.expected = .definite
      plan.wants = .status
      // A probe only checks whether a page still exists. Its request must time out before the attempt does, because the
      // attempt's timeout would fail the task even after a response has shown that the page exists.
      plan.request.timeout = [plan.request.timeout, context.run.timeout.map { $0 * 0.9 }].compactMap(\.self).min()
      plan.save = nil
      plan.extraction = nil
      plan.markdown = nil
    case .page, .moved: break
    }
    let accepted = plan.request.expected
    // Another site's status is evaluated by `OtherSiteStep`, so the request itself accepts every status.
    if isAtOtherSite { plan.request.expected = .all }
    let pipeline = FetchPipeline(plan, context)
    pipeline.fetcher.addressLog = addresses
    pipeline.fetcher.redirectSource = step.redirectSource
    // Saved files get one directory per host if the crawl has several sites.
    pipeline.placement.layout = crawl.row != nil || crawl.sites.count - crawl.aliasCount > 1 ? .hostTree : .tree
    switch step.kind {
    case .sitemap: pipeline.add(SitemapStep(position: self), reading: .everything)
    case .probe:
      pipeline.add(ProbeStep(position: self), reading: .pages)
      pipeline.ignoresLinks = true
      pipeline.cachePurpose = .probe
    case .external where !checksAnchors:
      if isAtOtherSite { pipeline.add(OtherSiteStep(accepted: accepted), reading: .headsOnly) }
      pipeline.add(LinkStep(position: self, selectors: selectors), reading: .headsOnly)
      pipeline.cachePurpose = .link
    case .start, .page, .moved, .external, .check:
      pipeline.add(LinkStep(position: self, selectors: selectors), reading: .pages)
      pipeline.ignoresLinks = selectors == nil && crawl.ignoresLinks(of: step)
    }
    return pipeline
  }

  /// Returns the filter that decides which of the page's links become tasks.
  ///
  /// - Parameter steps: the budget for matching rules against the links.
  func filter(for page: Page, steps: Int) -> LinkFilter {
    var filter = LinkFilter(crawl, at: url, step: step, masks: page.masks, steps: steps)
    filter.isAtPublicAddress = addresses?.isPrivate != true
    filter.choices = cookies?.choicesForChildren ?? []
    filter.isMarked = cookies?.isMarked == true
    if let storedPages {
      filter.omit { [crawl, masks = page.masks] in !storedPages.contains($0, as: $1, in: crawl, masks: masks) }
    }
    return filter
  }

  /// Adds the target of a redirect as a child task.
  ///
  /// - Returns: the target URL, or nil if the response is not a redirect.
  func followRedirect(_ page: Page, _ output: inout PageOutput) throws -> String? {
    let head = page.response.head
    guard [301, 302, 303, 307, 308].contains(head.status), let location = head.headers.firstValue("location") else {
      return nil
    }
    let parsed = ParsedURL(location, base: ParsedURL(url.text)).map { crawl.options.preview?.target(of: $0) ?? $0 }
    let target = parsed.flatMap { CrawlURL($0) }
    var filter = filter(for: page, steps: .max)
    // A standby's redirect counts as a link. A site gains nothing by posing as one, since it can link to any URL.
    let source: RedirectSource? =
      head.headers.contains(RedirectMark.fieldName) ? nil : addresses.map { $0.isLocal ? .local : .remote }
    // Why the target is not followed, or nil if it is.
    let skipReason = target.map { filter.redirect(to: $0, from: source) } ?? .scope
    let text = target?.text ?? head.headers.texts("location")[0]
    output.add(filter.children)
    // A link check validates `#fragment` links, so its record of this page (`evidence`) notes whether the redirect has
    // a fragment of its own.
    output.evidence?.replacesFragment = parsed?.fragment != nil
    // For another site, `LinkJudge` evaluates the whole redirect chain later. Any response in the chain may have set
    // the cookie that ends a loop.
    guard !isAtOtherSite else {
      output.evidence?.setsCookie = head.headers.contains("set-cookie")
      return text
    }
    // A redirect to a login page fails a start URL that has credentials, and otherwise only causes a warning.
    if hasCredentials || step.kind == .start, step.kind != .external,
      let login = LoginRedirect(page.request, endedAt: text, status: head.status), login.isRefusal
    {
      if hasCredentials, step.kind == .start { try login.check(needsContent: true) }
      output.warnings.append(
        (.check(.loginPage), "\(login.cause), so the crawl lacks that page; it needs a valid session"))
    }
    // The reason `redirects` covers both a loop and an overly long chain. Below the length limit, it must be a loop. A
    // loop counts as a dead link, whereas a long chain is only skipped as a crawler trap.
    let isLoop = skipReason == .redirects && step.redirects < CrawlLimits.redirects
    // Some sites set a cookie and redirect back to test for cookie support. The task then requests the target again.
    if isLoop, let target, mayTestCookies, cookies?.hasAny == true, crawl.site(of: target) != nil {
      throw CrawlVisit.CookieTest(target: target)
    }
    // If the task does not accept 404, dead links are errors. Then so is a redirect that reaches no valid final URL.
    let isUnchecked = (skipReason == .redirects || parsed == nil) && !page.request.expected.contains(404)
    if isLoop, step.kind == .external, head.headers.contains("set-cookie") {
      // A browser would send the cookie with its next request, and so might get the page.
      let link = URLTarget.forDisplay(url.text)
      output.warnings.append((.redirectLoop, "\(link) needs cookies, so it was not checked; open it in a browser"))
    } else if let skipReason, step.kind == .start || step.kind == .sitemap || isLoop || isUnchecked {
      // A redirect that is not followed fails a start URL, a sitemap, and the two kinds of dead link above.
      var failure = TaskFailure(.httpStatus, "\(url.text) redirects to \(text), \(explanation(skipReason, target))")
      failure.answer = TaskFailure.Answer(url: url.text, status: head.status)
      throw failure
    }
    return text
  }

  /// Returns the end of the error message for a redirect that is not followed: the reason, and what the user can do.
  private func explanation(_ reason: SkipReason, _ target: CrawlURL?) -> String {
    guard let target else { return "which is not an http or https URL" }
    let isKnown = crawl.site(of: target) != nil || crawl.unknownAlias(at: target) != nil
    return switch reason {
    case .scope where crawl.row != nil && isKnown: "which is outside --within"
    case .scope where crawl.row != nil: "so the site has moved; to crawl it there, replace its row with that URL"
    case .scope: "which is outside the scope; start there, or add --within \(target.origin)/"
    case .robots, .robotsUnreachable: "which robots.txt forbids; for your own site, use --ignore-robots"
    case .excluded: "which --exclude matches"
    case .redirects: "in a loop or after too many redirects; if a script sets a cookie there, pass it with -b"
    case .action: "which looks like an action link; if it changes nothing, start there"
    default: "which is skipped as \(reason.rawValue)"
    }
  }
}

extension TaskContext {
  /// Returns the crawl plan from the batch's context (the value that all its tasks share), or nil if the batch has no
  /// context.
  ///
  /// - Throws: `badArguments` if the context does not belong to the crawl with this ID.
  func crawlPlan(_ id: Int) throws(TaskFailure) -> CrawlPlan? {
    guard let shared = batchContext else { return nil }
    guard let plan = shared.decoded({ CrawlPlan(json: $0) }), plan.id == id else {
      throw TaskFailure(
        .badArguments, "/crawl: a batch holds one crawl; list the other start URLs in more_urls", pointer: "/crawl")
    }
    return plan
  }
}

extension FetchRequest {
  /// Removes the credentials that a crawl must not send to `site`.
  ///
  /// - Parameter site: the site of the request's URL, or nil if the URL is outside the crawl's origins.
  mutating func restrict(to site: CrawlSite?) {
    if site?.isStart != true { removeCredentials() }
    if site == nil { login = nil }
  }

  /// The crawler's names in robots.txt and `X-Robots-Tag`, the most specific first.
  var robotsAgents: [String] { [RobotsFile.productToken(headers.firstValue("user-agent") ?? []), CrawlArgument.agent] }
}
