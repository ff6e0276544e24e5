import HTTP
import Messages
import Testing

@testable import Crawl

@Suite struct PlainLinksTests {
  @Test(arguments: ["/", "/d/p.html?q=/x", "/d//", "/%7Ed/p", "/d;jsessionid=1/p", "/(S(x))/p"])
  func aPlainLinkHasTheSameKeyAsItsResolvedURL(path: String) throws {
    let base = try #require(ParsedURL(ModelCrawl.origin + path))
    let links = PlainLinks(base: try #require(CrawlURL(base)))
    let parts = ["", "a", "B_1.html", "/", ".", "..", "#", "?", ":", "%2e", "\\", " "]
    let pairs = parts.flatMap { first in parts.map { first + $0 } }
    for href in pairs.flatMap({ first in pairs.map { first + $0 } }) {
      guard let key = links.key(of: href) else { continue }
      #expect(key == ParsedURL(href, base: base).flatMap { CrawlURL($0) }?.key(.second), "\(href)")
    }
    #expect(links.key(of: "/docs/a.html#top") != nil)
  }
}
