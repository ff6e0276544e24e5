import Crawl
import HTML
import JSON
import Messages
import Testing

@Suite struct SiteQuotaTests {
  private static let origin = "http://a.example"

  private func plan(_ members: String = "", quota: Int = 5) throws -> CrawlPlan {
    let options = #""separate_sites":true,"max_pages_per_site":\#(quota)\#(members)"#
    let text = #"{"crawl":7,"year":2026,"revision":4,"sites":[],\#(options)}"#
    let row = RowSite(origin: Self.origin, followsActions: true)
    return try #require(CrawlPlan(json: JSONValue.parse(text))).derived(for: row, sites: row.sites)
  }

  private func children(of links: [String], _ plan: CrawlPlan) throws -> CrawlChildren {
    let url = try #require(CrawlURL(Self.origin))
    let step = CrawlStep(json: try .parse(#"[4,"start",7,0]"#))
    var filter = LinkFilter(plan, at: url, step: step, masks: [], steps: .max)
    filter.follow(PageLinks(Array(links.map { "<a href='\($0)'>" }.joined().utf8)), isNofollow: false) { _ in false }
    return filter.children
  }

  private func steps(of children: CrawlChildren) -> [CrawlStep] {
    children.tasks.compactMap { $0.json["args"]?["crawl"].flatMap(CrawlStep.init) }
  }

  @Test("a page adds enough distinct links to fill the site's quota, and counts the remaining links as skipped")
  func boundedOffers() throws {
    let unwanted = (0..<50).flatMap { ["/no/\($0)", "/same?utm_source=\($0)", "http://b.example/\($0)"] }
    let found = try children(of: unwanted + (0..<500).map { "/page-\($0)" }, plan(#","exclude":["/no/"]"#))
    let offered = Set(found.tasks.map(\.once)).count
    #expect((5 + CrawlLimits.redirects...20).contains(offered))
    #expect(found.skipped.count { $0.reason == .maxPagesPerSite } == 501 - offered)
  }

  @Test("a page's links are ignored if its siblings fill the quota, unless the crawl lists or checks links")
  func exhausted() throws {
    let many = try children(of: (0..<50).map { "/\($0)" }, plan())
    let few = try children(of: ["/a", "/b"], plan())
    #expect(try steps(of: many).map(plan().ignoresLinks) == many.tasks.indices.map { $0 > 0 })
    #expect(try steps(of: few).map(plan().ignoresLinks) == [false, false])
    for other in try [plan(quota: 6), plan(#","list_links":true"#), plan(#","check_external":true"#)] {
      #expect(!steps(of: many).contains(where: other.ignoresLinks))
    }
  }

  @Test("a crawl step carries its site's aliases, and an unrelated origin is not accepted as an alias")
  func aliases() throws {
    let alias = try #require(try CrawlURL("https://www.a.example/").flatMap(plan().unknownAlias))
    let step = try #require(steps(of: try children(of: ["/a"], plan().adding(alias))).first)
    #expect(step.site?.sites.map(\.name) == [Self.origin, "https://www.a.example"])
    let foreign = CrawlStep(json: try .parse(#"[4,"page",7,0,{"origins":["http://a.example","http://b.example"]}]"#))
    #expect(foreign?.site?.sites.map(\.name) == [Self.origin])
  }

  @Test("a site is a host and port, with any scheme and with or without www")
  func siteKeys() {
    let same = ["http://a.example/x", "https://a.example:443/", "https://WWW.a.example/"]
    let others = ["http://a.example:81/", "http://m.a.example/", "http://wwwa.example/"]
    #expect(Set(same.map { CrawlURL($0)?.siteKey }).count == 1)
    #expect(Set((same + others).map { CrawlURL($0)?.siteKey }).count == 4)
  }
}
