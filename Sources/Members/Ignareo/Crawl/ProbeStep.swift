internal import Crawl
internal import Fetch
internal import HTML
internal import JSON
internal import Messages
internal import Net

/// Adds the ordinary task for a `Probe`'s page if that was withdrawn. The batch takes it once, even if other pages
/// still link to it, so the change has one row.
struct ProbeStep: PageStep {
  let position: CrawlPosition

  func apply(to page: Page, _ output: inout PageOutput) throws {
    output.value = .object { $0.member("crawl", "probe") }
    guard try Self.isWithdrawn(page) else { return }
    var filter = position.filter(for: page, steps: .max)
    filter.judgeAgain()
    // Without a quota, so that it displaces no page that exists.
    output.children = filter.children.tasks.map { ChildTask($0.source, once: $0.once) }
  }

  /// A site may also redirect such a page, or show a notice with status 200. Other differences do not count: a page
  /// that has merely left a list has a new sidebar too.
  private static func isWithdrawn(_ page: Page) throws -> Bool {
    let response = page.response
    guard !CachedResponse.isMissing(status: response.status) else { return true }
    try page.leaveLoop()
    guard let baseline = try page.baseline?.version(), baseline.response.kind == .content else { return false }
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
}
