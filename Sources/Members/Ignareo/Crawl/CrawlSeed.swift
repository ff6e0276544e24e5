internal import Clockwork
internal import Crawl
internal import Fetch
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net
internal import Pattern

/// The first task of a crawl: fetches each robots.txt, sets the batch's context, and adds the start URLs and sitemaps.
struct CrawlSeed: Sendable {
  /// Less than an attempt's default, so that one silent origin does not fail the others.
  private static let robotsTimeout = Duration.seconds(30)

  private let seed: CrawlArgument.Seed
  private let request: FetchRequest
  private let context: TaskContext

  init(_ seed: CrawlArgument.Seed, _ request: FetchRequest, _ context: TaskContext) {
    (self.seed, self.request, self.context) = (seed, request, context)
  }

  func run() async throws -> JSONValue {
    let additions = try context.additions()
    _ = try context.crawlPlan(seed.id)
    try refuseSecrets()
    try await context.waitForStartTime()
    let (origins, startOrigins) = (seed.origins, Set(seed.starts.map(\.origin)))
    let fetches = origins.map { origin in
      context.spawn { try await robots(of: origin, isStart: startOrigins.contains(origin), $0) }
    }
    var (sites, sitemaps, failures) = ([CrawlSite](), [[String]](), [TaskFailure]())
    // Each origin's rules must fit the context, next to the options.
    var bytesLeft = TaskAdditions.contextByteLimit * 3 / 4
    for (origin, fetch) in zip(origins, fetches) {
      var site = CrawlSite(origin: origin, isStart: startOrigins.contains(origin))
      var file: RobotsFile?
      do { file = try await fetch.value } catch let failure as TaskFailure {
        if !seed.options.ignoresRobots {
          failures.append(failure)
          site.failure = failure.message
        }
      }
      if let file, !seed.options.ignoresRobots {
        if file.rules.byteCount <= bytesLeft {
          (site.rules, site.delay, bytesLeft) = (file.rules, file.delay, bytesLeft - file.rules.byteCount)
        } else {
          site.failure = "the rules of all origins together are too large; crawl this one separately"
        }
      }
      sites.append(site)
      sitemaps.append(file?.sitemaps ?? [])
    }
    try check(failures, sites)
    context.run.shared.begin()
    let plan = plan(sites)
    let lists = seed.options.readsSitemaps ? Array(zip(origins, sitemaps)) : []
    let children = try await context.offLoop { [seed, masks = context.run.shared.masks] in
      var filter = LinkFilter(plan, at: seed.starts[0], step: nil, masks: masks, steps: CrawlLimits.stepsPerPage)
      for url in seed.starts { filter.start(at: url) }
      for (origin, sitemaps) in lists { filter.start(sitemaps: sitemaps, of: origin) }
      return filter.children
    }
    try additions.setContext(plan.json)
    var output = PageOutput()
    output.add(children)
    try output.commit(to: context)
    return value(sites, origins)
  }

  /// The context is stored with its secrets masked, so a scope that has one would match nothing.
  private func refuseSecrets() throws(TaskFailure) {
    let texts = seed.origins + seed.options.within.map(\.text) + seed.options.exclude.map(\.text)
    guard context.run.shared.masks.contains(where: { texts.contains(where: $0.matches) }) else { return }
    throw TaskFailure(
      .badArguments, "/crawl: a host, a prefix or a pattern contains a secret; pass that value without --secret",
      pointer: "/crawl")
  }

  /// - Returns: nil if the origin has none, which allows everything.
  private func robots(of origin: String, isStart: Bool, _ context: TaskContext) async throws -> RobotsFile? {
    guard !seed.options.ignoresRobots || seed.options.readsSitemaps else { return nil }
    var request = request
    do { request.target = try URLRules.client.target(Argument(.string(origin + "/robots.txt"), at: "/url")) } catch {
      throw TaskFailure(error)
    }
    if !isStart { request.removeCredentials() }
    request.headers.remove("accept-encoding")
    (request.expected, request.hasStrictScope, request.maxBodyBytes) = (.robots, true, CrawlLimits.robotsBytes)
    (request.followsRedirects, request.maxRedirects) = (true, CrawlLimits.robotsRedirects)
    request.timeout = request.timeout ?? Self.robotsTimeout
    let response: HTTPClientResponse
    do {
      response = try await Fetcher(context: context).response(to: request, into: BufferSink(reading: .successes))
    } catch let failure as TaskFailure where failure.code == .httpStatus && failure.answer?.status ?? 0 < 400 {
      // Too many redirects (RFC 9309, section 2.3.1.2).
      return nil
    }
    guard response.status / 100 == 2 else { return nil }
    let (body, agents) = (response.body, request.robotsAgents)
    let isTruncated = response.bodyBytes > body.count
    return try await context.offLoop { RobotsFile(body, agents: agents, isTruncated: isTruncated) }
  }

  /// Fails while another attempt may read a missing robots.txt, and if nothing can be crawled without.
  private func check(_ failures: [TaskFailure], _ sites: [CrawlSite]) throws(TaskFailure) {
    let isHopeless = sites.allSatisfy { !$0.isStart || $0.failure != nil }
    let transient = failures.first { $0.isRetryable || $0.code == .httpStatus }
    let retried = context.run.shared.attemptsLeft > 0 ? transient : nil
    guard var failure = retried ?? (isHopeless ? failures.first : nil) else { return }
    failure.isRetryable = transient != nil
    let cause = failure.answer.map { "\($0.url) responded with \($0.status)" } ?? failure.message
    failure.message = "robots.txt is unreachable, which forbids the site: \(cause)"
    if failure.code == .httpStatus { failure.message += "; for your own site, use --ignore-robots" }
    throw failure
  }

  private func plan(_ sites: [CrawlSite]) -> CrawlPlan {
    let task = context.run.shared.pass?.task
    let pace = CrawlPlan.Pace(ratePerSecond: task?.limit.ratePerSecond, hasCustomKey: task?.hasCustomKey == true)
    let year = Int(WallClock.now.rfc3339.prefix(4)) ?? 0
    return CrawlPlan(id: seed.id, options: seed.options, sites: sites, pace: pace, year: year)
  }

  private func value(_ sites: [CrawlSite], _ origins: [String]) -> JSONValue {
    .object { value in
      value.member("crawl", "robots")
      value.array("origins") { list in
        for (origin, site) in zip(origins, sites) {
          list.object {
            $0.member("origin", origin)
            $0.member("crawl_delay_s", ifPresent: site.delay)
            $0.member("unreachable", ifPresent: site.failure)
          }
        }
      }
    }
  }
}
