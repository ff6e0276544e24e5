internal import Crawl
internal import Fetch
internal import JSON
internal import Messages
internal import Net

/// Requests one URL of a crawl, with the crawl's cookies and the page that linked to it.
struct CrawlVisit {
  /// A redirect leads back into its own chain after the site has set a cookie, which is how a site tests for cookies.
  /// The batch would drop a second task for that URL, so this one requests it.
  struct CookieTest: Error { let target: CrawlURL }

  let plan: FetchPlan
  let selectors: LinkSelectors?
  let position: CrawlPosition
  let context: TaskContext

  private var referrer: String? { context.run.meta?["referrer"]?.string }
  /// Whether it is a start URL, a link of `follow`, or where one of them redirects to.
  private var isChosen: Bool { position.step.kind == .start || selectors != nil && position.step.depth > 0 }

  func value() async throws -> JSONValue {
    guard plan.request.keepsCookies, let site = position.crawl.site(of: position.url),
      let batch = context.run.shared.batch
    else {
      return try await fetch(position, Visit(cookies: CookieJar(), referrer: referrer, traversal: .crawl(nil)))
    }
    return try await batch.cookieJars.withJar(login: plan.request.login) { jar in
      let cookies = CrawlCookies(jar, at: position.url, mayAct: position.mayAct, sharesLocale: isChosen)
      let (sources, step) = (position.crawl.cookieSources, position.step)
      let refill = CookieLayer.Refill(
        jar: jar, urls: filled(sources.urls(for: site, before: step), in: batch),
        pendingURLs: filled(sources.pendingURLs(for: site, before: step), in: batch),
        ownURL: step.kind == .start ? position.url.text : nil)
      var first = position
      first.cookies = cookies
      let value: JSONValue
      do {
        value = try await fetch(
          first, Visit(cookies: cookies, refill: refill, referrer: referrer, traversal: .crawl(jar.openedPages)))
      } catch let test
        as CookieTest
      {
        let second = position.returning(to: test.target)
        value = try await fetch(
          second, Visit(cookies: cookies.continuing(at: second), referrer: referrer, traversal: .crawl(jar.openedPages))
        )
      }
      if let members = sources.changes(after: step, at: position.url, hasCookies: cookies.hasReceived) {
        try context.additions().addContextMembers(members)
      }
      return value
    }
  }

  private func fetch(_ position: CrawlPosition, _ visit: Visit) async throws -> JSONValue {
    var pipeline = position.pipeline(for: plan, following: selectors, context)
    pipeline.fetcher.visit = visit
    if position.url != self.position.url {
      pipeline.plan.request.target = try URLRules.client.target(Argument(.string(position.url.text)))
    }
    return try await pipeline.value()
  }

  /// A start URL is stored with placeholders for its secrets, which this task's own arguments may not have.
  private func filled(_ urls: [JSONValue], in batch: ShardBatch) -> [String] {
    urls.compactMap { url in
      guard Secrets.areUsed(in: url.bytes) else { return url.string }
      guard let secrets = batch.secrets else { return nil }
      if !context.run.shared.masks.contains(secrets.mask) { context.run.shared.masks.append(secrets.mask) }
      return (try? secrets.secrets.fill(url))?.string
    }
  }
}
