import Crawl
import HTTP
import JSON
import Messages
import Pagination

/// Applies the rules for combining `http` arguments such as `crawl`, `next` (pagination), `save` and `extract`. It
/// adjusts the defaults of the `FetchPlan`, and rejects meaningless combinations.
struct FeatureRules {
  let given: GivenArguments
  let url: Argument
  /// The compiled `follow` argument, which selects the links that a crawl follows.
  let followed: LinkSelectors?

  func apply(to plan: inout FetchPlan, _ urls: URLRules) throws(ArgumentError) {
    if plan.request.method == "HEAD", let reader = given.first(with: .readsBody) {
      throw reader.invalid("needs a response body, which HEAD does not have")
    }
    if plan.wants.contains(.html), given[.crawl] == nil, let want = given[.want] {
      throw want.invalid("can have html only in a crawl; use body")
    }
    if let follow = given[.follow], given[.crawl] == nil { throw follow.invalid("needs crawl, such as \"crawl\":{}") }
    if plan.extraction != nil || plan.markdown != nil { applyPageDefaults(to: &plan) }
    if let markdown = given[.markdown], given[.each] != nil {
      throw markdown.invalid("cannot be combined with each; give the items a field such as text=::markdown")
    }
    if plan.markdown != nil { try plan.extraction?.fields?.check(against: [MarkdownArgument.field]) }
    if let crawl = given[.crawl] { try apply(crawl: crawl, to: &plan) }
    if let next = given[.next] { try apply(next: next, to: &plan, urls) }
    if let save = given[.save] { try apply(save: save, to: &plan) }
    if plan.request.cache != nil, let cache = given[.cache] { try apply(cache: cache, to: &plan) }
    // Raise the body limit for `each`, because a truncated list is useless, and a page with 100,000 items may exceed
    // the default limits.
    if plan.extraction?.hasItems == true { plan.request.maxBodyBytes = FetchLimits.bodyBytes }
    if let limit = try given[.maxBodyBytes]?.integer(in: 0...(plan.save == nil ? FetchLimits.bodyBytes : .max)) {
      plan.request.maxBodyBytes = min(limit, FetchLimits.bodyBytes)
      plan.save?.maxBytes = limit
    }
  }

  /// Applies the defaults for a body that is parsed instead of returned.
  private func applyPageDefaults(to plan: inout FetchPlan) {
    plan.request.maxBodyBytes = CrawlLimits.pageBytes
    if given[.want] == nil { plan.wants = .status }
  }

  private func apply(crawl argument: Argument, to plan: inout FetchPlan) throws(ArgumentError) {
    let crawl = try CrawlArgument(argument, url: url)
    // Validate only the task that the user submitted, not the child tasks that the crawl adds.
    if case .seed(let seed) = crawl {
      if let other = given.first(with: .notInCrawls) {
        throw other.invalid("cannot be combined with crawl")
      }
      if let method = given[.method], plan.request.method != "GET" { throw method.invalid("must be GET in a crawl") }
      if let follows = given[.followRedirects] {
        throw follows.invalid("cannot be combined with crawl, whose redirects are tasks")
      }
      if seed.options.hasSeparateSites, plan.request.login != nil, let cookies = given[.cookies] {
        throw cookies.invalid("cannot be a login in a crawl with separate_sites")
      }
      let reports = (seed.options.listsLinks ? [LinkReport.field] : []) + (followed == nil ? [] : [LinkSelectors.field])
      try plan.extraction?.fields?.check(against: CrawlArgument.fieldNames + reports)
    }
    applyPageDefaults(to: &plan)
    plan.follower = .links(crawl, followed, hasCredentials: CrawlCredentials.arePresent(in: given.json))
    plan.request.followsRedirects = false
    if given[.expectStatus] == nil { plan.request.expected = .crawled }
    if !plan.request.headers.contains("user-agent") { plan.request.headers.add("User-Agent", CrawlArgument.userAgent) }
  }

  /// Turns the first page's request into this page's.
  private func apply(next: Argument, to plan: inout FetchPlan, _ urls: URLRules) throws(ArgumentError) {
    if let name = plan.extraction?.fields?.names.first(where: PageOutcome.fieldNames.contains) {
      throw next.invalid("sets \(name) in the value; give the extracted field another name")
    }
    guard plan.request.fileBody == nil else { throw next.invalid("would upload the file again for each page") }
    var request = plan.request
    var first = PageRequest(url: request.url, body: request.body ?? [], headers: request.headers)
    first.hasCredentials = CrawlCredentials.arePresent(in: given.json)
    let paginator: Paginator
    do { paginator = try Paginator(NextArgument(next.value), first: first, ignoring: request.ignoredChecks) } catch {
      throw ArgumentError("/next: \(error.message)", pointer: next.pointer)
    }
    request.target = try urls.target(Argument(.string(paginator.request.url), at: url.pointer))
    request.maxBodyBytes = NextArgument.defaultBodyBytes
    request.isPage = true
    if request.body != nil { request.body = paginator.request.body }
    for status in paginator.extraStatuses { request.expected.insert(status) }
    if paginator.request.isForeign {
      // This page is on another origin than the first. Remove the credentials, but keep content negotiation.
      let negotiation = request.headers.all.filter { ["accept", "accept-language"].contains($0.name.lowercased()) }
      request.removeCredentials()
      for field in negotiation { request.headers.add(field.name, field.value) }
    }
    plan.request = request
    plan.follower = .pages(paginator)
  }

  private func apply(cache argument: Argument, to plan: inout FetchPlan) throws(ArgumentError) {
    guard given[.next] == nil else { throw argument.invalid("cannot be combined with next") }
    try plan.extraction?.fields?.check(against: [PageChange.field])
    let request = plan.request
    // A request that cannot be cached bypasses the cache, unless it must be served offline.
    guard request.method == "GET", request.fileBody == nil, !Validators.areUsed(in: request.headers) else {
      guard request.cache?.isOffline == true else { return plan.request.cache = nil }
      throw argument.invalid("can be offline only for a GET without an upload, a Range or an If- header")
    }
    // For a plain request, a page that was removed since it was cached is a reported change, not a failure.
    plan.request.acceptsRemoval = plan.follower == nil && given[.expectStatus] == nil
  }

  private func apply(save argument: Argument, to plan: inout FetchPlan) throws(ArgumentError) {
    guard plan.follower == nil || plan.save?.isDirectory == true else {
      throw argument.invalid(
        "needs a directory \(given[.next] == nil ? "in a crawl" : "with next"): end the path with /")
    }
    guard plan.follower == nil || plan.save?.sha256 == nil else {
      throw argument.invalid("cannot have sha256 with crawl or next, which save many files")
    }
    guard plan.markdown == nil || plan.save?.sha256 == nil else {
      throw argument.invalid("cannot have sha256 with markdown, which changes the file")
    }
    try plan.extraction?.fields?.check(against: SaveArgument.fieldNames)
    // Disable compression, because a saved file must have the server's exact bytes, to which range requests refer.
    plan.request.headers.remove("accept-encoding")
    plan.request.headers.add("Accept-Encoding", "identity")
    plan.request.maxBodyBytes = max(plan.request.maxBodyBytes, CrawlLimits.pageBytes)
    // The body goes to the file, so the result omits it unless `keep_body` is set.
    plan.wants = plan.wants.subtracting(plan.save?.keepsBody == true ? .bytes : [.bytes, .content, .html]).union(
      .status)
  }
}
