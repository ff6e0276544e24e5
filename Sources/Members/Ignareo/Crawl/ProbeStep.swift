internal import Crawl
internal import Fetch
internal import HTML
internal import JSON
internal import Messages
internal import Net

/// Adds the ordinary task for a `Probe`'s page if that was withdrawn. The batch takes it once, even if other pages
/// still link to it, so the change has one row.
struct ProbeStep: PageStep {
  static let value = JSONValue.object { $0.member("crawl", "probe") }

  let position: CrawlPosition

  func apply(to page: Page, _ output: inout PageOutput) throws {
    output.value = Self.value
    if !CachedResponse.isMissing(status: page.response.status) {
      try page.leaveLoop()
      guard let reader = page.baseline, let baseline = try reader.version(), try Self.hasReplaced(baseline, page)
      else { return }
      // This may be how the site denies one account the page of another.
      guard baseline.sources.admits(reader.source) else {
        return output.warnings.append((.otherSource, Self.doubt(about: page)))
      }
    }
    var filter = position.filter(for: page, steps: .max)
    filter.judgeAgain()
    // Without a quota, so that it displaces no page that exists.
    output.children = filter.children.tasks.map { ChildTask($0.source, once: $0.once) }
  }

  /// A site may also redirect a withdrawn page, or show a notice with status 200. Other differences do not count: a
  /// page that has merely left a list has a new sidebar too.
  private static func hasReplaced(_ baseline: CacheEntry.Version, _ page: Page) throws -> Bool {
    let response = page.response
    guard baseline.response.kind == .content else { return false }
    switch CachedResponse.Kind(status: response.status, headers: response.headers) {
    case .missing, .redirect: return true
    case .error: return false
    case .content:
      let before = page.other(HTTPClientResponse(baseline.response, to: page.request, body: Array(baseline.body)))
      guard before.response.head.isPage else { return response.head.isHTML }
      guard !baseline.body.isEmpty, before.response.body != response.body else { return false }
      return try before.document(for: nil).headings != page.document(for: nil).headings
    }
  }

  private static func doubt(about page: Page) -> String {
    "\(URLTarget.forPeople(page.request.url)) is no longer linked, and redirects or has another heading. "
      + "It has no row, because other secrets or another proxy received its baseline; "
      + "give each account its own --cache directory, and keep one --output when they rotate"
  }
}
