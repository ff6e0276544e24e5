internal import Crawl
internal import Fetch
internal import HTML
internal import JSON
internal import Messages
internal import Net

/// The page-processing step of a `Probe`, a crawl task that checks whether a page was removed after a link to it
/// disappeared. It compares the response with the baseline, the version that was cached before this job.
///
/// If the page was removed, the step adds an ordinary crawl task for it. The batch deduplicates that task, even if
/// other pages still link to the page, so the removal produces exactly one output row.
struct ProbeStep: PageStep {
  static let value = JSONValue.object { $0.member("crawl", "probe") }

  let position: CrawlPosition

  func apply(to page: Page, _ output: inout PageOutput) throws {
    output.value = Self.value
    // A 404 or 410 proves the removal. Any other response must be compared with the baseline.
    if !CachedResponse.isMissing(status: page.response.status) {
      try page.leaveLoop()
      guard let reader = page.baseline, let baseline = try reader.version(), try Self.hasReplaced(baseline, page)
      else { return }
      // The baseline was fetched with other secrets or through another proxy, so the difference may only mean that this
      // account may not read the page.
      guard baseline.sources.admits(reader.source) else {
        return output.warnings.append((.otherSource, Self.otherSourceWarning(about: page)))
      }
    }
    // Pass this page's own URL through the crawl's link filter, with no limit on work, to get its ordinary task.
    var filter = position.filter(for: page, steps: .max)
    filter.reevaluate()
    // The task is copied without the crawl's page quota, so that it does not displace a page that exists. `once` is its
    // deduplication key.
    output.children = filter.children.tasks.map { ChildTask($0.source, once: $0.once) }
  }

  /// Returns whether the site has replaced the page. Instead of a 404, a site may redirect a removed page, or show a
  /// notice with status 200, which is detected by its different headings. Other differences do not count, because a
  /// page that was merely dropped from a list has a different sidebar too.
  private static func hasReplaced(_ baseline: CacheEntry.Version, _ page: Page) throws -> Bool {
    let response = page.response
    guard baseline.response.kind == .content else { return false }
    switch CachedResponse.Kind(status: response.status, headers: response.headers) {
    case .missing, .redirect: return true
    case .error: return false
    case .content:
      let baselinePage = page.other(HTTPClientResponse(baseline.response, to: page.request, body: Array(baseline.body)))
      // A file that has turned into HTML counts as replaced. Two pages are compared by their headings.
      guard baselinePage.response.head.isPage else { return response.head.isHTML }
      guard !baseline.body.isEmpty, baselinePage.response.body != response.body else { return false }
      return try baselinePage.document(for: nil).headings != page.document(for: nil).headings
    }
  }

  private static func otherSourceWarning(about page: Page) -> String {
    "\(URLTarget.forDisplay(page.request.url)) is no longer linked, and redirects or has another heading. "
      + "It has no row, because other secrets or another proxy received its baseline; "
      + "give each account its own --cache directory, and keep one --output when they rotate"
  }
}
