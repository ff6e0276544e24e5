internal import Clockwork
internal import Crawl
internal import Fetch
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net
internal import Pattern

/// The first task of a crawl. It fetches each origin's robots.txt, stores the `CrawlPlan` as the batch's context (a
/// value that all later tasks receive), and adds the start URLs and sitemaps as child tasks.
///
/// In a crawl with separate sites, each input row is crawled as its own site and has its own seed task. An alias is an
/// origin to which another of the crawl's origins redirects.
struct CrawlSeed: Sendable {
  /// The maximum total size of all origins' robots.txt rules in the context. The remainder is left for the crawl's
  /// options.
  static let maxRulesBytes = TaskAdditions.maxContextBytes * 3 / 4

  /// The start URLs and options that the user submitted.
  private let seed: CrawlArgument.Seed
  /// The request for the crawl's pages, whose settings the requests for robots.txt copy.
  private let request: FetchRequest
  private let context: TaskContext

  init(_ seed: CrawlArgument.Seed, _ request: FetchRequest, _ context: TaskContext) {
    var seed = seed
    if let preview = context.runner.checkedSite?.preview { seed.options.read(preview) }
    self.seed = seed
    self.request = request
    self.context = context
  }

  func run() async throws -> JSONValue {
    let existingPlan = try context.crawlPlan(seed.id)
    try refuseSecrets()
    try await context.waitForStartTime()
    if let directory = context.runner.checkedSite?.directory { return try await start(in: directory.host) }
    return seed.options.hasSeparateSites ? try await startRow(sharing: existingPlan) : try await startAll()
  }

  /// Starts the link check of a directory with sitemaps of its pages. Its root need not be a page.
  private func start(in host: StaticHost) async throws -> JSONValue {
    let root = seed.startURLs[0]
    let plan = plan(seed.options, sites: [CrawlSite(origin: root.origin, isStart: true)])
    context.run.shared.begin()
    var output = PageOutput()
    output.add(
      try await context.offLoop { [masks = context.run.shared.masks] in
        var filter = LinkFilter(plan, at: root, step: nil, masks: masks, steps: CrawlLimits.stepsPerPage)
        let sitemaps = host.sitemaps + (plan.options.readsSitemaps ? [host.ownSitemap] : [])
        filter.start(sitemaps: sitemaps, of: root.origin, isPublic: false)
        return filter.children
      })
    try context.additions().setContext(plan.json)
    try output.commit(to: context)
    return resultValue(plan.sites).appending(membersOf: output.reports ?? .null)
  }

  /// Starts one site of a crawl with separate sites. The sitemaps are left to the start URL's task, so that a failing
  /// site produces only one failed result.
  private func startRow(sharing existingPlan: CrawlPlan?) async throws -> JSONValue {
    let start = seed.startURLs[0]
    let shared = try sharedPlan(replacing: existingPlan)
    let planner = RowPlanner(shared.options, like: request, context)
    let row = RowSite(origin: start.origin, followsActions: seed.options.followsActions == true)
    var plan = try await planner.plan(for: row, from: shared)
    // If robots.txt redirects to another origin, that origin joins the row's site as an alias.
    if !plan.options.ignoresRobots,
      var alias = try await planner.robots(of: plan.sites[0]).movedTo.flatMap(plan.unknownAlias)
    {
      try await planner.addRules(to: &alias)
      plan = plan.adding(alias)
    }
    context.run.shared.begin()
    var filter = LinkFilter(
      plan, at: start, step: nil, masks: context.run.shared.masks, steps: CrawlLimits.stepsPerPage)
    filter.start(at: start)
    var output = PageOutput()
    output.add(filter.children)
    // A site's pages get priority over later rows, because its connections, cookies and cached rules would otherwise
    // expire before the pages run.
    let priority = min(Int(context.run.shared.pass?.task.priority ?? 0) + 1, TaskLimits.priorityRange.upperBound)
    for index in output.children.indices {
      output.children[index].source = .parentPatch(output.children[index].json.setting("priority", to: .int(priority)))
    }
    try output.commit(to: context)
    return JSONValue.object { $0.member("crawl", "robots") }.appending(membersOf: output.reports ?? .null)
  }

  /// Returns the plan that all rows share, and sets it as the context unless another row has already set the same
  /// options. `existingPlan` may also be the context that a rerun inherited from the earlier batch.
  private func sharedPlan(replacing existingPlan: CrawlPlan?) throws(TaskFailure) -> CrawlPlan {
    var options = seed.options
    // An existing plan with other options means that a rerun has changed the filters.
    options.isAmended = existingPlan != nil
    // Each row sets `followsActions` for itself.
    options.followsActions = nil
    let shared = plan(options, sites: [])
    if let existingPlan, existingPlan.hasSameOptions(as: shared) { return existingPlan }
    try context.additions().setContext(shared.json)
    return shared
  }

  /// Starts a crawl in which all origins share one plan.
  private func startAll() async throws -> JSONValue {
    let additions = try context.additions()
    let sites = try await readSites()
    context.run.shared.begin()
    let plan = plan(seed.options, sites: sites.map(\.site))
    let children = try await context.offLoop { [seed, masks = context.run.shared.masks] in
      var filter = LinkFilter(plan, at: seed.startURLs[0], step: nil, masks: masks, steps: CrawlLimits.stepsPerPage)
      for url in seed.startURLs { filter.start(at: url) }
      for case (let site, let fetch?) in sites where seed.options.readsSitemaps {
        fetch.addSitemaps(of: site, to: &filter)
      }
      return filter.children
    }
    try additions.setContext(plan.json)
    if seed.options.readsSitemaps {
      // Sitemap pages do not wait for the start URLs, so they must know which start URLs may still set cookies.
      additions.addContextMembers(CookieSources.announcing(seed.startURLs.filter { plan.robotsVerdict(on: $0) == nil }))
    }
    var output = PageOutput()
    output.add(children)
    try output.commit(to: context)
    return resultValue(plan.sites).appending(membersOf: output.reports ?? .null)
  }

  /// Fetches robots.txt for each origin.
  ///
  /// - Returns: each origin with its rules, followed by the aliases to which their robots.txt redirected. `fetch` is
  ///   nil for an origin that redirected, because its alias has the same sitemaps.
  private func readSites() async throws -> [(site: CrawlSite, fetch: RobotsFetch?)] {
    let startOrigins = Set(seed.startURLs.map(\.origin))
    let sites = seed.origins.map { CrawlSite(origin: $0, isStart: startOrigins.contains($0)) }
    let fetches = sites.map { site in context.spawn { try await RobotsFetch(of: site, like: request, seed.options, $0) }
    }
    var results = [(site: CrawlSite, fetch: RobotsFetch?)]()
    var failures = [TaskFailure]()
    var bytesLeft = Self.maxRulesBytes
    for (var site, handle) in zip(sites, fetches) {
      var fetch = RobotsFetch()
      do { fetch = try await handle.value } catch let failure as TaskFailure {
        if !seed.options.ignoresRobots {
          failures.append(failure)
          site.failure = failure.message
        }
      }
      fetch.apply(to: &site, seed.options, bytesLeft: &bytesLeft)
      results.append((site, fetch))
    }
    try check(failures, results.map(\.site))
    for index in results.indices {
      guard let fetch = results[index].fetch, var alias = fetch.movedTo.flatMap(results[index].site.alias),
        !results.contains(where: { $0.site.origin == alias.origin })
      else { continue }
      fetch.apply(to: &alias, seed.options, bytesLeft: &bytesLeft)
      results[index].fetch = nil
      results.append((alias, fetch))
    }
    return results
  }

  /// Rejects a scope or pattern that contains a secret. The context is stored with secrets masked, so such a scope or
  /// pattern would match nothing.
  private func refuseSecrets() throws(TaskFailure) {
    let texts =
      seed.origins + seed.options.paths + seed.options.within.map(\.text)
      + (seed.options.exclude + seed.options.include).map(\.text)
    guard context.run.shared.masks.contains(where: { texts.contains(where: $0.matches) }) else { return }
    throw TaskFailure(
      .badArguments, "/crawl: a host, a prefix or a pattern contains a secret; pass that value without --secret",
      pointer: "/crawl")
  }

  /// Throws if a robots.txt could not be fetched and either a retry may succeed, or no start URL can be crawled without
  /// it.
  private func check(_ failures: [TaskFailure], _ sites: [CrawlSite]) throws(TaskFailure) {
    let haveAllStartSitesFailed = sites.allSatisfy { !$0.isStart || $0.failure != nil }
    let transient = failures.first(where: RobotsFetch.isTransient)
    let failureToRetry = context.run.shared.attemptsLeft > 0 ? transient : nil
    // Prefers a failure that another attempt may fix. Any other failure matters only if it affects all start URLs.
    guard var failure = (failureToRetry ?? (haveAllStartSitesFailed ? failures.first : nil)).map(RobotsFetch.explained)
    else {
      return
    }
    failure.isRetryable = transient != nil
    throw failure
  }

  /// Creates a plan with this task's rate and concurrency limit and the current year.
  private func plan(_ options: CrawlOptions, sites: [CrawlSite]) -> CrawlPlan {
    let task = context.run.shared.pass?.task
    let pace = CrawlPlan.RequestLimit(task?.limit ?? TaskLimit(), hasCustomKey: task?.hasCustomKey == true)
    let year = Int(WallClock.now.rfc3339.prefix(4)) ?? 0
    return CrawlPlan(id: seed.id, options: options, sites: sites, requestLimit: pace, year: year, revision: .second)
  }

  /// The seed task's result, which lists each origin with its crawl delay or the reason why it is unreachable.
  private func resultValue(_ sites: [CrawlSite]) -> JSONValue {
    .object { value in
      value.member("crawl", "robots")
      value.array("origins") { list in
        for site in sites {
          list.object {
            $0.member("origin", site.name)
            $0.member("crawl_delay_s", ifPresent: site.delay)
            $0.member("unreachable", ifPresent: site.failure)
          }
        }
      }
    }
  }
}
