internal import Crawl
internal import Fetch
internal import JSON
internal import Messages
internal import Net

/// Runs one task of a crawl: requests its URL with the crawl's cookies, and with the page that linked to it as the
/// referrer.
///
/// The task's `CrawlStep` has a kind, such as start URL, sitemap or external link. A task of kind `probe` checks
/// whether a page that is no longer linked was removed. `crawl.row` is set if each row of the job's input is crawled as
/// a separate site.
///
/// Guarded by: its task.
final class CrawlVisit {
  /// Thrown when a redirect leads back into its own chain after the site has set a cookie, which is how a site tests
  /// for cookie support. The batch would drop a second task for `target` as a duplicate, so the current task requests
  /// it.
  struct CookieTest: Error { let target: CrawlURL }

  /// The task's compiled arguments.
  private let template: HTTPTask.Template
  /// The user's `follow` selectors, which choose the links to follow. If nil, all links are followed.
  private let selectors: LinkSelectors?
  private let context: TaskContext
  private let referrer: String?
  @exclusivity(unchecked) private var position: CrawlPosition

  /// Returns nil unless the task is a step of a crawl whose rules still allow its URL.
  @inline(never)
  init?(_ template: HTTPTask.Template, _ context: TaskContext) async throws {
    guard case .links(.step(let step, let url), let selectors, let hasCredentials) = template.plan.follower else {
      return nil
    }
    guard var crawl = try context.crawlPlan(step.crawl) else {
      throw TaskFailure(.badArguments, "/crawl continues a crawl that this batch has not started", pointer: "/crawl")
    }
    if let row = step.site {
      crawl = try await RowPlanner(crawl.options, like: template.plan.request, context).plan(for: row, from: crawl)
    }
    // The use of any secret counts as being logged in.
    let isLoggedIn = hasCredentials || !context.run.shared.masks.isEmpty
    guard var position = try CrawlPosition(step, at: url, in: crawl, hasCredentials: isLoggedIn, context) else {
      return nil
    }
    position.storedPages = StoredPages(like: template.plan.request, crawl.options, context)
    self.template = template
    self.selectors = selectors
    self.context = context
    self.position = position
    referrer = context.run.meta?["referrer"]?.string
  }

  /// Whether the user chose this URL: it is a start URL, a link that the `follow` selectors matched, or a redirect
  /// target of either.
  private var isChosenByUser: Bool { position.step.kind == .start || selectors != nil && position.step.depth > 0 }

  /// How this task treats a `ChoiceMark`, the language or currency cookies that a page inherits from the link that led
  /// to it.
  private var role: CrawlCookies.Role {
    guard position.crawl.options.marksChoices else { return .neutral }
    if ChoiceMark.isAbsent(in: context.run.meta) { return .unmarked }
    return ChoiceMark(meta: context.run.meta).map { .marked($0) } ?? .neutral
  }

  /// Whether the task requests a sitemap that robots.txt did not list. Most sites in an input file have no sitemap, so
  /// a guessed sitemap may be missing without failing the task.
  private var isGuessedSitemap: Bool { position.step.kind == .sitemap && position.crawl.row != nil && referrer == nil }

  /// Runs the task and returns its result value.
  func value() async throws -> JSONValue {
    do { return try await fetch() } catch let failure as TaskFailure where isBrokenProbe(failure) {
      return ProbeStep.value
    } catch let obstacle as LinkObstacle {
      return value(of: obstacle)
    } catch let failure as TaskFailure where position.crawl.row != nil {
      // `nonRetryableIfWaitIsLong` keeps one site's long `Retry-After` from delaying the job.
      if position.step.kind == .start { throw failure.nonRetryableIfWaitIsLong }
      // `wasRefused` means that the request was blocked because the link leads to a private address.
      if position.step.kind == .external, position.wasRefused { return skipPrivateLink() }
      let isFinal = !failure.nonRetryableIfWaitIsLong.isRetryable || context.run.shared.attemptsLeft == 0
      // A guessed sitemap that finally fails with an error status or invalid content (`assertion`) counts as empty.
      guard isGuessedSitemap, isFinal, [.httpStatus, .assertion].contains(failure.code) else { throw failure }
      return SitemapStep.value(urls: 0)
    }
  }

  /// Whether a probe received a 2xx status and then failed to read the body. The page still exists, and no link leads
  /// to it, so the task can succeed without the body.
  private func isBrokenProbe(_ failure: TaskFailure) -> Bool {
    position.step.kind == .probe && [.timeout, .lost].contains(failure.code)
      && failure.answer.map { $0.status / 100 } == 2
  }

  /// Warns that a link to a private address was not requested, and returns the result value of a skipped task.
  @inline(never)
  private func skipPrivateLink() -> JSONValue {
    context.run.shared.begin()
    let link = "a public site links to \(URLTarget.forDisplay(position.url.text))"
    let fix = "to check such links, list them for ignareo run"
    context.run.shared.warn(.privateAddress, "\(link), which was not requested because its address is private; \(fix)")
    return .object {
      $0.member("crawl", "skipped")
      $0.member("reason", SkipReason.privateAddress.rawValue)
    }
  }

  /// Requests the URL in the way that its kind requires. `value()` adds the handling of failures.
  private func fetch() async throws -> JSONValue {
    guard position.step.kind != .moved else { return try position.reevaluate(context) }
    if position.step.kind == .start { try await prepareStartURL() }
    if position.isAtOtherSite { return try await checkOtherSite() }
    // A request that shares no cookies with the crawl gets an empty jar of its own.
    guard template.plan.request.keepsCookies, let site = position.crawl.site(of: position.url),
      let batch = context.run.shared.batch
    else {
      return try await pipeline(at: position, Visit(cookies: CookieJar(), referrer: referrer, traversal: .crawl(nil)))
        .value()
    }
    let jars = batch.caches.cookieJars
    return try await jars.withJar(site: position.crawl.row == nil ? nil : site.key, login: template.plan.request.login)
    { jar in
      let cookies = CrawlCookies(
        jar, at: position.url, allowsActionCookies: position.allowsActionCookies, sharesLocale: isChosenByUser,
        role: role)
      var pipeline = try firstPipeline(cookies, jar, site: site, batch)
      // The cache throws `MissingCookies` if the request needs cookies that a start URL's 304 omitted. The loop
      // terminates, because a retry after `MissingCookies` cannot throw that error again, and a retry after
      // `CookieTest` throws neither error.
      while true {
        do {
          let value = try await pipeline.value()
          try updateCookieSources(after: pipeline, cookies)
          return value
        } catch let test as CookieTest {
          pipeline = try self.pipeline(after: test, cookies, jar)
        } catch is CacheLayer.MissingCookies {
          pipeline = try firstPipeline(cookies, jar, site: site, batch, needsAllCookies: true)
        }
      }
    }
  }

  /// Publishes changes to the list of start URLs that set cookies. Later tasks on other nodes request those URLs to
  /// fill their own cookie jars.
  private func updateCookieSources(after pipeline: FetchPipeline, _ cookies: CrawlCookies) throws {
    let members = position.crawl.cookieSources.changes(
      after: position.step, at: position.url, hasCookies: cookies.hasReceived,
      lacksCookies: pipeline.fetcher.cache?.lacksCookies == true)
    guard let members else { return }
    // With separate sites, the list travels in each child task instead of the batch's shared context.
    guard let row = position.crawl.row?.adding(cookieSources: members) else {
      return try context.additions().addContextMembers(members)
    }
    try context.additions().changeChildren { child in child.changeStep { $0.site = row } }
  }

  // The following functions are never inlined, so that a suspended task keeps no copy of the plan in its async frames.

  @inline(never)
  private func prepareStartURL() async throws {
    try await position.prepareStartURL(with: template.plan.request, context)
  }

  /// Checks a link to an external site.
  @inline(never)
  private func checkOtherSite() async throws -> JSONValue {
    let otherSite = (position.url.origin, position.crawl)
    let visit = Visit(cookies: CookieJar(), referrer: referrer, traversal: .crawl(nil), otherSite: otherSite)
    return try await pipeline(at: position, visit).value()
  }

  /// The result value for a URL that could not be checked.
  @inline(never)
  private func value(of obstacle: LinkObstacle) -> JSONValue {
    var evidence = LinkEvidence()
    if obstacle.status == nil { evidence.obstacle = obstacle.cause }
    return .object { value in
      value.member("status", obstacle.status.map(JSONValue.int) ?? .null)
      value.member("url", position.url.text)
      for name in ["content_type", "location"] { value.member(name, JSONValue.null) }
      value.member(LinkEvidence.field, evidence.json)
    }
  }

  /// Builds the pipeline for the task's own URL, which first fills the jar with any missing cookies of the start URLs.
  ///
  /// - Parameter needsAllCookies: whether to also download the start URLs whose 304 omitted their cookies.
  @inline(never)
  private func firstPipeline(
    _ cookies: CrawlCookies, _ jar: SharedCookieJar, site: CrawlSite, _ batch: ShardBatch, needsAllCookies: Bool = false
  ) throws -> FetchPipeline {
    let sources = position.crawl.cookieSources
    let step = position.step
    var refill = CookieLayer.Refill(
      jar: jar, urls: resolvingSecrets(sources.urls(for: site, before: step), in: batch),
      pendingURLs: resolvingSecrets(sources.pendingURLs(for: site, before: step), in: batch),
      ownURL: step.kind == .start ? position.url.text : nil)
    if template.plan.request.cache != nil {
      let urls = resolvingSecrets(sources.revalidatedURLs(for: site, before: step), in: batch)
      if needsAllCookies { refill.urls += urls } else { refill.revalidatedURLs = urls }
    }
    var first = position
    first.cookies = cookies
    return try pipeline(
      at: first, Visit(cookies: cookies, refill: refill, referrer: referrer, traversal: .crawl(jar.openedPages)))
  }

  /// Builds the pipeline that requests the target of a `CookieTest`, with the cookies that the site has just set.
  @inline(never)
  private func pipeline(after test: CookieTest, _ cookies: CrawlCookies, _ jar: SharedCookieJar) throws -> FetchPipeline
  {
    var second = position.redirected(to: test.target)
    let cookies = cookies.continuing(at: second)
    second.cookies = cookies
    return try pipeline(at: second, Visit(cookies: cookies, referrer: referrer, traversal: .crawl(jar.openedPages)))
  }

  @inline(never)
  private func pipeline(at position: CrawlPosition, _ visit: Visit) throws -> FetchPipeline {
    let pipeline = position.pipeline(for: template.plan, following: selectors, context)
    pipeline.fetcher.visit = visit
    if position.url != self.position.url {
      pipeline.plan.request.target = try URLRules.client.target(Argument(.string(position.url.text)))
    }
    return pipeline
  }

  /// Substitutes the batch's secrets into start URLs, which are stored with placeholders. The task's own arguments may
  /// not use these secrets, so this also adds the mask that redacts them from the result.
  private func resolvingSecrets(_ urls: [JSONValue], in batch: ShardBatch) -> [String] {
    urls.compactMap { url in
      guard Secrets.areUsed(in: url.bytes) else { return url.string }
      guard let secrets = batch.secrets else { return nil }
      if !context.run.shared.masks.contains(secrets.mask) { context.run.shared.addMask(secrets.mask) }
      return (try? secrets.secrets.fill(url))?.string
    }
  }
}
