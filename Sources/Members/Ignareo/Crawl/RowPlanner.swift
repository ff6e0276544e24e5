internal import Clockwork
internal import Crawl
internal import Fetch
internal import Messages

/// Builds the `CrawlPlan` for one input row, in a crawl that treats each row as a separate site. The site's robots.txt
/// rules come from the node's `RobotsCache`.
struct RowPlanner {
  private let options: CrawlOptions
  private let request: FetchRequest
  private let context: TaskContext

  /// - Parameter request: the request for the crawl's pages, whose settings also apply to robots.txt.
  init(_ options: CrawlOptions, like request: FetchRequest, _ context: TaskContext) {
    self.options = options
    self.request = request
    self.context = context
  }

  /// Returns the plan for one row, with the robots.txt rules of the row's sites.
  ///
  /// - Parameter shared: the plan that all rows of the batch share.
  func plan(for row: RowSite, from shared: CrawlPlan) async throws -> CrawlPlan {
    var sites = row.sites
    for index in sites.indices { try await addRules(to: &sites[index]) }
    return shared.derived(for: row, sites: sites)
  }

  func addRules(to site: inout CrawlSite) async throws {
    guard !options.ignoresRobots else { return }
    var bytesLeft = Int.max
    try await robots(of: site).apply(to: &site, options, bytesLeft: &bytesLeft)
  }

  /// - Throws: if robots.txt is unreachable, unless the crawl ignores its rules.
  func robots(of site: CrawlSite) async throws -> RobotsFetch {
    do { return try await cachedRobots(of: site) } catch let failure as TaskFailure {
      guard options.ignoresRobots else { throw RobotsFetch.explained(failure).nonRetryableIfWaitIsLong }
      return RobotsFetch()
    }
  }

  private func cachedRobots(of site: CrawlSite) async throws -> RobotsFetch {
    guard let cache = context.run.shared.batch?.caches.robots else { throw AdditionBuffer.noBatch }
    while true {
      switch cache.claim(site.name) {
      case .cached(let fetch): return fetch
      case .granted: return try await fetchRobots(of: site, into: cache)
      case .inFlight(let flight):
        let completion = try await context.poll { flight.completion }
        // If the other task was cancelled, the loop tries again.
        if case .completed(let outcome) = completion { return try outcome.get() }
      }
    }
  }

  /// Never inlined, so that the large request value does not enlarge the async frames of the cache-hit path.
  @inline(never)
  private func fetchRobots(of site: CrawlSite, into cache: RobotsCache.Scope) async throws -> RobotsFetch {
    var outcome: RobotsCache.Outcome?
    defer { cache.release(site.name, with: outcome) }
    do {
      let fetch = try await RobotsFetch(of: site, like: request, options, context)
      // If the request was redirected to the same site under another origin, such as with `www`, cache it there too.
      if let alias = fetch.movedTo.flatMap(site.alias) { cache.insert(fetch, for: alias.name) }
      outcome = .success(fetch)
      return fetch
    } catch let failure as TaskFailure where context.cancellation == nil {
      outcome = .failure(failure)
      throw failure
    }
  }
}

extension TaskFailure {
  /// This failure, made non-retryable if its `Retry-After` is too long. Among thousands of sites, some reject crawlers
  /// with a long `Retry-After`, which would delay the end of the job by hours.
  var nonRetryableIfWaitIsLong: TaskFailure {
    guard isRetryable, let retryAfter, retryAfter > CrawlLimits.longestWaitForSite else { return self }
    var failure = self
    failure.isRetryable = false
    failure.message += "; it asks to wait \(Int(retryAfter.inSeconds)) s, so it was not retried"
    return failure
  }
}
