internal import Crawl
internal import Fetch
internal import Messages

/// Adds the origin to which a start URL has redirected to the crawl, as `CrawlSeed` adds the first ones.
enum CrawlAlias {
  /// Takes effect for other tasks with the result of this one.
  ///
  /// - Returns: the plan with the alias.
  static func add(
    _ alias: CrawlSite, to plan: CrawlPlan, at url: CrawlURL, step: CrawlStep, _ request: FetchRequest,
    _ context: TaskContext
  ) async throws -> CrawlPlan {
    var (site, fetch) = (alias, RobotsFetch())
    do { fetch = try await RobotsFetch(of: alias, like: request, plan.options, context) } catch let failure
      as TaskFailure
    {
      guard plan.options.ignoresRobots else { throw RobotsFetch.explained(failure) }
    }
    var bytesLeft = CrawlSeed.rulesBytes - plan.sites.reduce(0) { $0 + $1.rules.byteCount }
    fetch.apply(to: &site, plan.options, bytesLeft: &bytesLeft)
    let extended = plan.adding(site)
    try context.additions().addContextMembers(CrawlPlan.contextMembers(for: site))
    // The crawl already has the sitemaps of a known alias, to which this origin only redirects.
    guard plan.options.readsSitemaps, fetch.movedTo.flatMap(plan.site)?.aliasOf == nil else { return extended }
    var output = PageOutput()
    output.add(
      try await context.offLoop { [site, fetch, masks = context.run.shared.masks] in
        var filter = LinkFilter(extended, at: url, step: step, masks: masks, steps: CrawlLimits.stepsPerPage)
        fetch.addSitemaps(of: site, to: &filter)
        return filter.children
      })
    try output.commit(to: context)
    return extended
  }
}
