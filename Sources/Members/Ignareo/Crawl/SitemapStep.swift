internal import Crawl
internal import HTTP
internal import JSON
internal import Net

/// A page-processing step that turns a sitemap's entries, or its redirect, into crawl tasks.
struct SitemapStep: PageStep {
  /// The sitemap's URL, and the crawl that it belongs to.
  let position: CrawlPosition

  func apply(to page: Page, _ output: inout PageOutput) throws {
    let count = try position.followRedirect(page, &output) == nil ? addEntries(page, &output) : 0
    output.value = Self.value(urls: count)
  }

  static func value(urls count: Int) -> JSONValue {
    .object {
      $0.member("crawl", "sitemap")
      $0.member("urls", count)
    }
  }

  /// Adds tasks for the sitemap's entries, and returns the number of entries.
  private func addEntries(_ page: Page, _ output: inout PageOutput) throws -> Int {
    // Always parse off the event loop, because a small compressed body may expand to any size.
    try page.leaveLoop()
    let sitemap: Sitemap
    do { sitemap = try Sitemap(page.response.body) } catch {
      throw TaskFailure(.assertion, "\(position.url.text) is not a valid sitemap: \(error.message)")
    }
    // The filter turns the URLs that the crawl may follow into tasks. `steps` bounds its pattern-matching work.
    var filter = position.filter(for: page, steps: CrawlLimits.stepsPerPage)
    filter.list(sitemap)
    output.add(filter.children)
    // A link check records the in-scope entries of a site's own sitemap as its links.
    let preview = position.crawl.options.preview
    let isGenerated = preview?.isInDirectory(position.url) == true && StaticHost.isGenerated(position.url)
    if position.crawl.options.checksLinks, !sitemap.isIndex, !isGenerated {
      let base = ParsedURL(position.url.text)
      let pages = sitemap.locations.filter {
        ResolvedLink($0, base: base, preview: preview).flatMap { CrawlURL($0.target) }.map(position.crawl.isInScope)
          == true
      }
      output.evidence?.setLinks(pages.map { LinkEvidence.Link($0) }, base: position.url.text)
    }
    return sitemap.locations.count
  }
}
