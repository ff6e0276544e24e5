internal import Clockwork
internal import Crawl
internal import Fetch
internal import HTTP
internal import JSON
internal import Messages
internal import Net

/// The outcome of the request for a site's robots.txt.
struct RobotsFetch: Sendable {
  /// Less than an attempt's default, so that one silent origin does not fail the others.
  private static let timeout = Duration.seconds(30)
  private static let bytesParsedOnLoop = 2 << 10

  /// Nil if the site has none, which allows everything.
  private(set) var file: RobotsFile?
  /// The robots.txt of another origin, if the site's has redirected there.
  private(set) var movedTo: CrawlURL?
  /// True unless all its addresses are known to be private.
  private(set) var isPublic = true
  /// No request goes to the site, so its `Crawl-delay` does not apply.
  private var isOffline = false

  /// For a site that was not asked, or has not responded.
  init() {}

  /// - Parameter request: that of the crawl's pages.
  init(of site: CrawlSite, like request: FetchRequest, _ options: CrawlOptions, _ context: TaskContext) async throws {
    guard !options.ignoresRobots || options.readsSitemaps else { return }
    var request = request
    do { request.target = try URLRules.client.target(Argument(.string(site.name + "/robots.txt"), at: "/url")) } catch {
      throw TaskFailure(error)
    }
    if !site.isStart { request.removeCredentials() }
    request.headers.remove("accept-encoding")
    (request.expected, request.hasStrictScope, request.maxBodyBytes) = (.definite, true, CrawlLimits.robotsBytes)
    (request.followsRedirects, request.maxRedirects) = (true, CrawlLimits.robotsRedirects)
    request.staysPublic = true
    request.timeout = request.timeout ?? Self.timeout
    let addresses = AddressLog()
    // A login page in place of the file says nothing about the login.
    let visit = request.login.take().map { Visit(cookies: CookieJar($0), acceptsLoginPage: true) }
    let cache = try await CachedFetch(request, context)
    let fetcher = Fetcher(context: context, visit: visit, addressLog: addresses, cache: cache)
    isOffline = cache?.isOffline == true
    let response: HTTPClientResponse
    do {
      response = try await fetcher.response(to: request, into: BufferSink(reading: .successes))
    } catch is TaskFailure where addresses.hasRefusal {
      // A public site cannot have its rules at a private address.
      return
    } catch let failure as TaskFailure where failure.code == .httpStatus && failure.answer?.status ?? 0 < 400 {
      // Too many redirects (RFC 9309, section 2.3.1.2).
      isPublic = !addresses.isPrivate
      return
    }
    try await cache?.saveResponse()
    isPublic = !addresses.isPrivate
    if let end = CrawlURL(response.url), end.origin != site.name, end.text == end.origin + "/robots.txt" {
      movedTo = end
    }
    guard response.status / 100 == 2 else { return }
    let (body, agents) = (response.body, request.robotsAgents)
    let isTruncated = response.bodyBytes > body.count
    let parse = { @Sendable in RobotsFile(body, agents: agents, isTruncated: isTruncated) }
    file = body.count <= Self.bytesParsedOnLoop ? parse() : try await context.offLoop(parse)
  }

  /// About the memory that it takes.
  var byteCount: Int {
    file.map { $0.sitemaps.reduce(384 + $0.rules.memoryBytes) { $0 + 48 + $1.utf8.count } } ?? 256
  }

  /// Gives the site its rules.
  ///
  /// - Parameter bytesLeft: of the batch's context, which the rules of all sites must fit.
  func apply(to site: inout CrawlSite, _ options: CrawlOptions, bytesLeft: inout Int) {
    guard let file, !options.ignoresRobots else { return }
    guard file.rules.byteCount <= bytesLeft else {
      return site.failure = "the rules of all origins together are too large; crawl this one separately"
    }
    site.rules = file.rules
    site.delay = isOffline ? nil : file.delay
    bytesLeft -= file.rules.byteCount
  }

  func addSitemaps(of site: CrawlSite, to filter: inout LinkFilter) {
    filter.start(sitemaps: file?.sitemaps ?? [], of: site.name, isPublic: isPublic)
  }

  /// Whether another attempt may read the file.
  static func isTransient(_ failure: TaskFailure) -> Bool { failure.isRetryable || failure.code == .httpStatus }

  /// The failure of a task that cannot go without the file. It is retryable if another attempt may read that.
  static func explained(_ failure: TaskFailure) -> TaskFailure {
    var failure = failure
    failure.isRetryable = isTransient(failure)
    // The fault is in this node's store.
    guard failure.failedStore == nil else { return failure }
    let cause = failure.answer.map { "\($0.url) responded with \($0.status)" } ?? failure.message
    failure.message = "robots.txt is unreachable, which forbids the site: \(cause)"
    if failure.code == .httpStatus { failure.message += "; for your own site, use --ignore-robots" }
    return failure
  }
}
