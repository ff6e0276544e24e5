internal import Clockwork
internal import Crawl
internal import Fetch
internal import HTTP
internal import JSON
internal import Messages
internal import Net

/// The outcome of the request for a site's robots.txt.
struct RobotsFetch: Sendable {
  /// The default timeout of the request. It is shorter than an attempt's default timeout, so that one unresponsive
  /// origin does not fail the crawl of the other origins.
  private static let timeout = Duration.seconds(30)
  /// A larger file is parsed off the event loop.
  private static let maxBytesParsedOnLoop = 2 << 10

  /// Nil if the site has no robots.txt, in which case all URLs are allowed.
  private(set) var file: RobotsFile?
  /// The robots.txt URL of another origin, if the request was redirected there.
  private(set) var movedTo: CrawlURL?
  /// True unless all of the site's IP addresses are known to be private. The sitemaps of a public site must not lead to
  /// a private address.
  private(set) var isPublic = true
  /// Whether the crawl reads only from the cache. It then sends no requests, so the site's `Crawl-delay` does not
  /// apply.
  private var isOffline = false

  /// Creates an empty outcome, for a site whose robots.txt was not requested or could not be fetched.
  init() {}

  /// Fetches and parses the site's robots.txt, unless the crawl needs neither its rules nor its sitemaps.
  ///
  /// - Parameter request: the request for the crawl's pages, whose settings are copied.
  init(of site: CrawlSite, like request: FetchRequest, _ options: CrawlOptions, _ context: TaskContext) async throws {
    guard !options.ignoresRobots || options.readsSitemaps else { return }
    var request = request
    do { request.target = try URLRules.client.target(Argument(.string(site.name + "/robots.txt"), at: "/url")) } catch {
      throw TaskFailure(error)
    }
    // Only the site of a start URL may receive the crawl's credentials.
    if !site.isStart { request.removeCredentials() }
    request.headers.remove("accept-encoding")
    // Accept each status that shows whether the file exists, which is any below 500 except 429.
    request.expected = .definite
    // A redirect to another origin drops nearly all headers, not only those that look like credentials.
    request.hasStrictScope = true
    request.maxBodyBytes = CrawlLimits.robotsBytes
    request.followsRedirects = true
    request.maxRedirects = CrawlLimits.robotsRedirects
    // A public site must not redirect the request to a private address.
    request.staysPublic = true
    request.timeout = request.timeout ?? Self.timeout
    let addresses = AddressLog()
    // A `Visit` holds the request's cookies. It accepts a login page in place of the file, because such a response does
    // not mean that the crawl's login has expired.
    let visit = request.login.take().map { Visit(cookies: CookieJar($0), acceptsLoginPage: true) }
    let cache = try await CachedFetch(request, context)
    let fetcher = Fetcher(context: context, visit: visit, addressLog: addresses, cache: cache)
    isOffline = cache?.isOffline == true
    let response: HTTPClientResponse
    do {
      response = try await Self.response(to: request, at: options.preview, fetcher)
    } catch is TaskFailure where addresses.hasRefusal {
      // The request was blocked because it led to a private address. The site is treated as having no rules.
      return
    } catch let failure as TaskFailure where failure.code == .httpStatus && failure.answer?.status ?? 0 < 400 {
      // Too many redirects (RFC 9309, section 2.3.1.2).
      isPublic = !addresses.isPrivate
      return
    }
    try await cache?.saveResponse()
    isPublic = !addresses.isPrivate
    if let finalURL = CrawlURL(response.url), finalURL.origin != site.name,
      finalURL.text == finalURL.origin + "/robots.txt"
    {
      movedTo = finalURL
    }
    guard response.status / 100 == 2 else { return }
    let body = response.body
    let agents = request.robotsAgents
    let isTruncated = response.bodyBytes > body.count
    let parse = { @Sendable in RobotsFile(body, agents: agents, isTruncated: isTruncated) }
    file = body.count <= Self.maxBytesParsedOnLoop ? parse() : try await context.offLoop(parse)
  }

  /// A preview may redirect to its public URL, which must not be requested. Its redirects are therefore followed here,
  /// and only within its own origin.
  private static func response(to request: FetchRequest, at preview: SitePreview?, _ fetcher: Fetcher) async throws
    -> HTTPClientResponse
  {
    var request = request
    request.followsRedirects = preview == nil
    var redirectsLeft = CrawlLimits.robotsRedirects
    while true {
      let response = try await fetcher.response(to: request, into: BufferSink(reading: .successes))
      guard let preview, response.status / 100 == 3, redirectsLeft > 0, let source = ParsedURL(request.url),
        let target = response.headers["location"].flatMap({ ParsedURL($0, base: source) }).map(preview.target),
        target.hasSameOrigin(as: source), let next = try? URLRules.client.target(Argument(.string(target.text)))
      else { return response }
      request.target = next
      redirectsLeft -= 1
    }
  }

  /// The approximate memory usage of this value, including fixed overheads.
  var byteCount: Int {
    file.map { $0.sitemaps.reduce(384 + $0.rules.memoryBytes) { $0 + 48 + $1.utf8.count } } ?? 256
  }

  /// Copies the rules and the crawl delay into `site`.
  ///
  /// - Parameter bytesLeft: the remaining space in the batch's context, the data that all tasks of the batch share. The
  ///   rules of all sites must fit there.
  func apply(to site: inout CrawlSite, _ options: CrawlOptions, bytesLeft: inout Int) {
    guard let file, !options.ignoresRobots else { return }
    guard file.rules.byteCount <= bytesLeft else {
      return site.failure = "the rules of all origins together are too large; crawl this one separately"
    }
    site.rules = file.rules
    site.delay = isOffline ? nil : file.delay
    bytesLeft -= file.rules.byteCount
  }

  /// Adds crawl tasks for the site's sitemaps to `filter`, which collects the tasks that the crawl will add.
  func addSitemaps(of site: CrawlSite, to filter: inout LinkFilter) {
    filter.start(sitemaps: file?.sitemaps ?? [], of: site.name, isPublic: isPublic)
  }

  /// Whether a later attempt might succeed in fetching the file.
  static func isTransient(_ failure: TaskFailure) -> Bool { failure.isRetryable || failure.code == .httpStatus }

  /// Converts a failure to fetch robots.txt into the failure of a task that needs the file. The result is retryable if
  /// a later attempt might succeed.
  static func explained(_ failure: TaskFailure) -> TaskFailure {
    var failure = failure
    failure.isRetryable = isTransient(failure)
    // The error came from this node's file store, not from the site, so the message stays unchanged.
    guard failure.failedStore == nil else { return failure }
    let cause = failure.answer.map { "\($0.url) responded with \($0.status)" } ?? failure.message
    failure.message = "robots.txt is unreachable, which forbids the site: \(cause)"
    if failure.code == .httpStatus { failure.message += "; for your own site, use --ignore-robots" }
    return failure
  }
}
