internal import Crawl
internal import Fetch
internal import Messages

/// Adds an alias to a running crawl. An alias is an origin to which a start URL redirects, such as the `www.` form of
/// its host. As `CrawlSeed` does for the initial origins, this fetches the alias's robots.txt and adds its sitemaps.
enum CrawlAlias {
  /// Adds the alias to the crawl's plan (the options and sites that all its tasks share). Other tasks see the alias
  /// once this task's result is committed.
  ///
  /// - Returns: the plan including the alias.
  static func add(
    _ alias: CrawlSite, to plan: CrawlPlan, at url: CrawlURL, step: CrawlStep, _ request: FetchRequest,
    _ context: TaskContext
  ) async throws -> CrawlPlan {
    var site = alias
    var robots = RobotsFetch()
    do { robots = try await RobotsFetch(of: alias, like: request, plan.options, context) } catch let failure
      as TaskFailure
    {
      guard plan.options.ignoresRobots else { throw RobotsFetch.explained(failure) }
    }
    // The robots.txt rules of all the crawl's sites share one size budget.
    var bytesLeft = CrawlSeed.maxRulesBytes - plan.sites.reduce(0) { $0 + $1.rules.byteCount }
    robots.apply(to: &site, plan.options, bytesLeft: &bytesLeft)
    let extended = plan.adding(site)
    try context.additions().addContextMembers(CrawlPlan.contextMembers(for: site))
    // Skips the sitemaps if this origin only redirects to a known alias, because the crawl already has that alias's
    // sitemaps.
    guard plan.options.readsSitemaps, robots.movedTo.flatMap(plan.site)?.aliasOf == nil else { return extended }
    var output = PageOutput()
    output.add(
      try await context.offLoop { [site, robots, masks = context.run.shared.masks] in
        var filter = LinkFilter(extended, at: url, step: step, masks: masks, steps: CrawlLimits.stepsPerPage)
        robots.addSitemaps(of: site, to: &filter)
        return filter.children
      })
    try output.commit(to: context)
    return extended
  }
}
