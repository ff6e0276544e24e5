internal import Crawl
internal import HTML
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net

/// A task that a crawl has added: one request, whose links, redirect or sitemap entries become further tasks.
struct CrawlVisit {
  private let step: CrawlStep
  private let url: CrawlURL
  private let plan: CrawlPlan
  private let arguments: HTTPArguments
  private let context: TaskContext
  private let additions: AdditionBuffer

  init(_ step: CrawlStep, at url: CrawlURL, _ arguments: HTTPArguments, _ context: TaskContext) throws(TaskFailure) {
    additions = try context.additions()
    guard let plan = try CrawlTask.plan(step.crawl, context) else {
      throw TaskFailure(.badArguments, "/crawl continues a crawl that this batch has not started", pointer: "/crawl")
    }
    var arguments = arguments
    if plan.site(of: url)?.isStart != true { arguments.dropCredentials() }
    // A missing page is a finding, but without its start URL or a sitemap, a crawl has failed.
    if step.kind == .sitemap || step.kind == .start && arguments.expected == .crawled {
      arguments.expected = .belowErrors
    }
    if step.kind == .sitemap { arguments.request.maxBodyBytes = CrawlLimits.sitemapBytes }
    arguments.save?.layout = plan.sites.count > 1 ? .hostTree : .tree
    (self.step, self.url, self.plan, self.arguments, self.context) = (step, url, plan, arguments, context)
  }

  func run() async throws -> JSONValue {
    if step.kind == .sitemap { return try await readSitemap() }
    if step.kind == .start { try checkRobots() }
    let (response, value) = try await fetch()
    let location = try await followRedirect(response.head)
    if step.kind != .external, PageCapture.isPage(response.head), !response.body.isEmpty {
      try await followLinks(of: response)
    }
    return .object { object in
      value.forEachMember { object.member($0.string, $1) }
      object.member("content_type", PageCapture.mediaType(response.head).map(JSONValue.string) ?? .null)
      object.member("location", location.map(JSONValue.string) ?? .null)
      if !response.body.isEmpty, response.bodyBytes > response.body.count { object.member("truncated", true) }
    }
  }

  private func checkRobots() throws(TaskFailure) {
    guard plan.robotsVerdict(on: url) != nil else { return }
    let cause =
      plan.site(of: url)?.failure.map { "is unreachable, which forbids the site: \($0)" } ?? "disallows this URL"
    throw TaskFailure(
      .rejected, "\(url.origin)/robots.txt \(cause); for your own site, use --ignore-robots", isRetryable: false)
  }

  /// - Returns: the response, which has a body if it is a page, and the value that a plain `http` task would have.
  private func fetch() async throws -> (HTTPClientResponse, JSONValue) {
    let isInScope = step.kind != .external
    if isInScope, let save = arguments.save {
      let capture = PageCapture()
      var (response, value) = try await Download.run(arguments, save, context, capture: capture)
      (response.body, response.bodyBytes) = (capture.bytes, capture.byteCount)
      return (response, value)
    }
    let otherUse = isInScope ? arguments.wantedBodyUse : .dropped
    let response = try await HTTPTask.response(arguments, context) {
      $0.selectBodyUse = { isInScope && PageCapture.isPage($0) ? .truncated : otherUse }
    }
    return (response, try await HTTPTask.result(of: response, arguments, context))
  }

  private func followLinks(of response: HTTPClientResponse) async throws {
    guard let text = try await BodyText.read(response, context) else { return }
    let isNofollow = response.headers.values("x-robots-tag").contains {
      RobotsTag.isNofollow($0, agents: CrawlTask.agents(of: arguments))
    }
    let isXML = PageCapture.mediaType(response.head) == "application/xhtml+xml"
    try await expand(inputBytes: text.count) { $0.follow(PageLinks(text, isXML: isXML), isNofollow: isNofollow) }
    additions.isBreadthFirst = plan.options.depth != nil
  }

  /// - Returns: where the response redirects to, if it does.
  private func followRedirect(_ head: HTTPClientResponse.Head) async throws -> String? {
    guard [301, 302, 303, 307, 308].contains(head.status), let location = head.headers.firstValue("location") else {
      return nil
    }
    let target = ParsedURL(location, base: ParsedURL(url.text)).flatMap { CrawlURL($0) }
    var filter = LinkFilter(plan, at: url, step: step, masks: context.run.shared.masks, steps: .max)
    let reason = target.map { filter.redirect(to: $0) } ?? .scope
    let text = target?.text ?? head.headers.texts("location")[0]
    // A loop is a dead link, whereas a long chain is a trap.
    let isLoop = reason == .redirects && step.redirects < CrawlLimits.redirects
    if let reason, step.kind == .start || step.kind == .sitemap || isLoop {
      var failure = TaskFailure(.httpStatus, "\(url.text) redirects to \(text), \(Self.explanation(reason, target))")
      failure.answer = TaskFailure.Answer(url: url.text, status: head.status)
      throw failure
    }
    try additions.add(filter.children)
    return text
  }

  private static func explanation(_ reason: SkipReason, _ target: CrawlURL?) -> String {
    guard let target else { return "which is not an http or https URL" }
    return switch reason {
    case .scope: "which is outside the scope; start there, or add --within \(target.origin)/"
    case .robots, .robotsUnreachable: "which robots.txt forbids; for your own site, use --ignore-robots"
    case .excluded: "which --exclude matches"
    case .redirects: "in a loop or after too many redirects; if the site needs a cookie, pass it with -H 'Cookie: …'"
    default: "which is skipped as \(reason.rawValue)"
    }
  }

  private func readSitemap() async throws -> JSONValue {
    let response = try await HTTPTask.response(arguments, context, body: .kept)
    var count = 0
    if try await followRedirect(response.head) == nil {
      let body = response.body
      let parse: @Sendable () -> Result<Sitemap, Sitemap.Invalid> = {
        Result { () throws(Sitemap.Invalid) in try Sitemap(body) }
      }
      switch await context.runner.reader?.run(on: context.runner.loop, parse) ?? parse() {
      case .failure(let error): throw TaskFailure(.assertion, "\(url.text) is not a valid sitemap: \(error.message)")
      case .success(let sitemap):
        try await expand(inputBytes: .max) { $0.list(sitemap) }
        count = sitemap.locations.count
      }
    }
    return .object {
      $0.member("crawl", "sitemap")
      $0.member("urls", count)
    }
  }

  private func expand(inputBytes: Int, _ decide: @escaping @Sendable (inout LinkFilter) -> Void) async throws {
    let children = try await CrawlTask.expand(plan, at: url, step: step, inputBytes: inputBytes, context, decide)
    try additions.add(children)
    if let warning = children.actionWarning { context.run.shared.warn(.actionLinks, warning) }
  }
}
