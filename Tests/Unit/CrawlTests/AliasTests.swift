import Crawl
import HTML
import JSON
import Messages
import Testing

struct AliasTests {
  @Test(
    arguments: [
      ("http://a.example", "https://a.example/", true), ("http://a.example:8080", "https://a.example:8443/", true),
      ("http://a.example", "https://www.a.example/", false), ("https://www.a.example", "https://a.example/", false),
      ("https://a.example", "http://a.example/", false), ("http://a.example", "http://a.example:81/", nil),
      ("http://a.example", "http://shop.a.example/", nil), ("http://a.example", "http://www.b.example/", nil),
      ("http://a.example", "http://a.example/x", nil),
    ] as [(String, String, Bool?)])
  func onlyTheSameHostOverTLSGetsCredentials(origin: String, target: String, getsCredentials: Bool?) throws {
    #expect(
      CrawlSite(origin: origin, isStart: true).alias(at: try #require(CrawlURL(target)))?.isStart == getsCredentials)
  }

  @Test func anAliasHasThePrefixesOfItsOrigin() throws {
    let context = try JSONValue.parse(
      #"{"crawl":1,"year":2026,"revision":2,"within":["http://h/docs/"],"sites":[{"origin":"http://h","start":true}]}"#)
    let url = try #require(CrawlURL("https://www.h/docs/"))
    #expect(CrawlPlan(json: context.setting("revision", to: nil))?.unknownAlias(at: url) == nil)
    let alias = try #require(CrawlPlan(json: context)?.unknownAlias(at: url))
    let plan = try #require(CrawlPlan(json: context.appending(membersOf: CrawlPlan.contextMembers(for: alias))))
    var filter = LinkFilter(plan, at: url, step: nil, masks: [], steps: .max)
    filter.follow(PageLinks(Array("<a href=a><a href=/shop>".utf8)), isNofollow: false) { _ in false }
    #expect(filter.children.tasks.map { $0.json["id"]?.string } == ["https://www.h/docs/a"])
    #expect(plan.unknownAlias(at: url) == nil)
  }
}
