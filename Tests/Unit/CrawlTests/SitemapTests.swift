import Crawl
import Testing

struct SitemapTests {
  @Test func theKindIsReadFromTheContent() throws {
    let pages = try Sitemap(Array("\u{feff} <urlset><url><loc>/a?b&amp;c</loc></url><url/></urlset>".utf8))
    #expect(pages.locations == ["/a?b&c"] && !pages.isIndex)
    let index = try Sitemap(Array("<sitemapindex><sitemap><loc>/s.xml</loc></sitemap></sitemapindex>".utf8))
    #expect(index.locations == ["/s.xml"] && index.isIndex)
    let lines = try Sitemap(Array("http://a.example/1\r\n\n# two\n HTTP://a.example/2 ".utf8))
    #expect(lines.locations == ["http://a.example/1", "HTTP://a.example/2"])
  }

  @Test(arguments: [
    "<rss><channel><link>/</link><item><link>/a</link></item><item><link><![CDATA[/b]]></link></item></channel></rss>",
    "<feed><link href='/'/><entry><link rel='edit' href='/x'/><link href='/a'/><source><link href='/y'/></source>"
      + "</entry><entry><link rel='alternate' href='/b'/></entry></feed>",
  ])
  func aFeedListsItsEntries(text: String) throws {
    let feed = try Sitemap(Array(text.utf8))
    #expect(feed.locations == ["/a", "/b"] && !feed.isIndex)
  }

  @Test(arguments: [
    "<feed xml:base='/a/'><entry><link href='b'/></entry></feed>", "<rss><item>", "<html></html>", "<!DOCTYPE html><p>",
    "<urlset><url>", "Not found",
  ])
  func anythingElseIsRefused(text: String) {
    #expect(throws: Sitemap.Invalid.self) { try Sitemap(Array(text.utf8)) }
  }
}
