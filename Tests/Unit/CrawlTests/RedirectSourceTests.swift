import Crawl
import HTTP
import JSON
import Messages
import Testing

@Suite struct RedirectSourceTests {
  /// Returns what the task of the last URL knows, after each URL before it has redirected from a remote address.
  private func source(_ chain: String) throws -> RedirectSource? {
    let text = #"{"crawl":7,"year":2026,"revision":4,"sites":[],"separate_sites":true,"check_external":true}"#
    let row = RowSite(origin: "http://own", followsActions: true)
    let plan = try #require(CrawlPlan(json: JSONValue.parse(text))).derived(for: row, sites: row.sites)
    let urls = try chain.split(separator: " ").map { try #require(CrawlURL(String($0))) }
    var step = CrawlStep(json: try .parse(#"[4,"external",7,1]"#))
    for (url, target) in zip(urls, urls.dropFirst()) {
      var filter = LinkFilter(plan, at: url, step: step, masks: [], steps: .max)
      filter.redirect(to: target, from: .remote)
      let encoded = try #require(filter.children.tasks.first?.json["args"]?["crawl"])
      step = CrawlStep(json: encoded)
    }
    return try #require(step).redirectSource
  }

  @Test(
    "a redirect's task knows its source once the chain has led to another server",
    arguments: ["http://a/ http://b/", "http://a/ https://a:1/", "http://a/ http://b/ http://b/x"])
  func otherServer(chain: String) throws { #expect(try source(chain) == .remote) }

  @Test(
    "a redirect within a server, or into the crawl, is judged like a link",
    arguments: ["http://a/ http://a/x", "http://a/ https://a/", "http://a/ http://b/ http://own/x"])
  func sameServer(chain: String) throws { #expect(try source(chain) == nil) }
}
