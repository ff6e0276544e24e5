internal import Crawl
internal import Fetch
internal import JSON
internal import Messages
internal import Net

/// Adds the ordinary task for a `Probe`'s page if that is missing. The batch takes it once, even if other pages still
/// link to it, so the removal has one row.
struct ProbeStep: PageStep {
  let position: CrawlPosition

  func apply(to page: Page, _ output: inout PageOutput) throws {
    output.value = .object { $0.member("crawl", "probe") }
    guard CachedResponse.isMissing(status: page.response.status) else { return }
    var filter = position.filter(for: page, steps: .max)
    filter.judgeAgain()
    // Without a quota, so that it displaces no page that exists.
    output.children = filter.children.tasks.map { ChildTask($0.source, once: $0.once) }
  }
}
