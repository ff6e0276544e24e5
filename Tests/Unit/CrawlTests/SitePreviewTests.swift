import Crawl
import HTML
import HTTP
import JSON
import Testing

@Suite struct SitePreviewTests {
  private func preview(_ start: String, _ publicURL: String) throws -> SitePreview {
    try SitePreview(start: #require(ParsedURL(start)), publicURL: #require(ParsedURL(publicURL)))
  }

  private func target(_ href: String, on page: String, _ preview: SitePreview) -> String? {
    ResolvedLink(href, base: ParsedURL(page), preview: preview)?.target.text
  }

  @Test(arguments: [
    ("https://a.example/docs/x/?q=1#f", "http://p.test/x/?q=1#f"),
    ("https://a.example/docs", "http://p.test/"),
    ("https://a.example/docs?q", "http://p.test/?q"),
    ("HTTPS://user@A.example:443/d%6fcs/docs/x", "http://p.test/docs/x"),
    ("https://a.example/docs//b.example/", "http://p.test//b.example/"),
    ("https://a.example/docs-old/", "https://a.example/docs-old/"),
    ("https://a.example/docs/../blog/", "https://a.example/blog/"),
    ("http://a.example/docs/x", "http://a.example/docs/x"),
    ("https://a.example.org/docs/x", "https://a.example.org/docs/x"),
    ("//a.example/docs/x", "http://p.test/x"),
    ("//b.example/x", "https://b.example/x"),
    ("//p.test/x", "http://p.test/x"),
    ("/docs/x", "http://p.test/x"),
    ("docs/x", "http://p.test/docs/x"),
    ("/guide/", "http://p.test/guide/"),
  ])
  func replacesThePublicURLInWholeSegments(href: String, expected: String) throws {
    for publicURL in ["https://a.example/docs/", "https://a.example/docs", "https://a.example/docs/index.html"] {
      #expect(try target(href, on: "http://p.test/", preview("http://p.test/", publicURL)) == expected)
    }
  }

  @Test func thePublicURLLeadsToTheStartURLAsBothAreWritten() throws {
    let preview = try preview("http://p.test/app", "https://a.example/")
    #expect(target("https://a.example/#f", on: "http://p.test/app", preview) == "http://p.test/app#f")
    #expect(target("https://a.example/x", on: "http://p.test/app", preview) == "http://p.test/app/x")
  }

  @Test func aPreviewUnderItsPublicURLIsReplacedOnlyOnce() throws {
    let start = "https://a.example/previews/42/"
    let preview = try preview(start, "https://a.example/")
    for href in ["x", "/x", "/previews/42/x", "https://a.example/x"] {
      #expect(target(href, on: start, preview) == start + "x")
    }
  }

  @Test func aDirectoryHasOnlyThePathOfItsPublicURL() {
    let preview = SitePreview(directoryAt: ParsedURL("https://a.example/docs"))
    let root = "http://site.invalid/docs/"
    for href in ["x", "/docs/x", "../docs/x", "https://a.example/docs/x"] {
      #expect(target(href, on: root, preview) == root + "x")
    }
    for href in ["/blog/", "../blog/"] { #expect(target(href, on: root, preview) == "https://a.example/blog/") }
  }

  @Test(arguments: [
    ("http://a.example/docs/x", true), ("https://www.a.example/docs/", true), ("http://localhost:4000/x", true),
    ("https://a.example/docs/x", false), ("http://127.0.0.1:4000/x", false), ("http://localhost:3000/", false),
    ("http://a.example/blog/", false), ("https://a.example:8443/docs/", false), ("https://b.a.example/docs/", false),
  ])
  func anotherSpellingOfTheSiteIsRecognized(link: String, isMisspelled: Bool) throws {
    let preview = try preview("http://127.0.0.1:4000/", "https://a.example/docs/")
    #expect(try preview.isMisspelled(#require(ParsedURL(link))) == isMisspelled)
  }

  // MARK: Evidence for a missing public URL

  /// Runs both passes over pages at `http://p.test`, and returns the missed links.
  private func missed(_ pages: KeyValuePairs<String, String>, within: [String] = []) throws -> [String] {
    var evidence = PublicURLEvidence(start: try #require(ParsedURL("http://p.test/")), within: within)
    var judge = LinkJudge(exclude: [], checksOtherSites: false)
    let all = try pages.map { path, html in
      let url = "http://p.test" + path
      var page = LinkEvidence()
      page.setLinks(of: PageReferences(Array(html.utf8)), base: url)
      judge.add(try JSONValue.parse(#"{"id":"\#(url)","status":"ok","value":{"status":200}}"#), page)
      evidence.add(page: url, LinkEvidence(json: page.json, reading: .target))
      return LinkEvidence(json: page.json, reading: .links)
    }
    guard let publicURL = evidence.publicURL else { return [] }
    return all.compactMap { evidence.missedLink(in: $0, under: publicURL, judge) }
  }

  private func canonical(_ path: String) -> String { "<link rel=canonical href=https://a.example\(path)>" }

  @Test func aHyperlinkToAnUnreadPageUnderTheCanonicalPrefixIsEvidence() throws {
    let link = "<a href=https://a.example/docs/b/>"
    let expected = ["https://a.example/docs/b/"]
    #expect(try missed(["/": canonical("/docs/index.html") + link]) == expected)
    #expect(try missed(["/": link, "/a.html": canonical("/docs/a")]) == expected)
    #expect(try missed(["/": canonical("/docs/") + link, "/x": "", "/y": "", "/z": ""]) == expected)
    #expect(try missed(["/": canonical("/docs/") + link], within: ["/a/"]).isEmpty)
  }

  @Test(arguments: [
    "<a href=https://a.example/docs/a/index.html?from=x#f>", "<a href=https://a.example/docs/a>",
    "<a href=https://a.example/docs/feed.xml>", "<a href=https://a.example/blog/>", "<a href=/b/>",
    "<link rel=alternate href=https://a.example/docs/b/>", "<iframe src=https://a.example/docs/b/></iframe>",
  ])
  func otherLinksAreNoEvidence(link: String) throws {
    #expect(try missed(["/": canonical("/docs/") + link, "/a/": canonical("/docs/a/")]).isEmpty)
  }

  @Test func aCanonicalLinkThatOtherPagesContradictShowsNoPublicURL() throws {
    let link = "<a href=https://a.example/me/other>"
    let reprint = canonical("/me/post") + link
    #expect(try missed(["/": "<link rel=canonical href=/>", "/post": reprint]).isEmpty)
    #expect(try missed(["/": "", "/about": "", "/post": reprint]).isEmpty)
    #expect(try missed(["/": canonical("/") + link, "/a": canonical("/"), "/b": canonical("/")]).isEmpty)
  }
}
