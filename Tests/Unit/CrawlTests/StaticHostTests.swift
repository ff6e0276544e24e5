import Crawl
import HTTP
import Testing

@Suite struct StaticHostTests {
  private static let root = "http://site.invalid/docs"
  private static let files = [
    "guide/index.html", "guide.html", "api.html", "api/a.HTM", "50% é?#;.html", "logo.svg", "x",
  ]

  private func response(_ path: String, pages: [String] = []) throws -> StaticHost.Response {
    let host = StaticHost(SitePreview(directoryAt: ParsedURL("https://a.example/docs/")), pages: pages)
    return host.response(to: try #require(ParsedURL(Self.root + path))) { names in
      let path = names.joined(separator: "/")
      #expect(!names.contains("..") && !names.contains { $0.contains("/") })
      if Self.files.contains(path) { return .file(path) }
      return names.first == "out" ? .outside : ["", "guide", "api"].contains(path) ? .directory : .missing
    }
  }

  @Test(arguments: [
    ("/guide/", "guide/index.html", "text/html", "/guide/"),
    ("/guide//index.html?q=1", "guide/index.html", "text/html", "/guide/"),
    ("/api", "api.html", "text/html", "/api.html"),
    ("/%61pi/a.HTM", "api/a.HTM", "text/html", "/api/a.HTM"),
    ("/logo.svg", "logo.svg", "image/svg+xml", "/logo.svg"),
    ("/x", "x", "application/octet-stream", "/x"),
  ])
  func servesEachFileUnderOneURL(path: String, file: String, type: String, url: String) throws {
    #expect(try response(path) == .file(path: file, type: type, url: Self.root + url))
  }

  @Test(arguments: [
    "", "/", "/api/", "/api.html/", "/Guide/", "/guide%2Findex.html", "/x%00", "/%ff", "/../x", "-old/x",
  ])
  func findsNothingElse(path: String) throws { #expect(try response(path) == .notFound) }

  @Test func redirectsToADirectoryThatHasAnIndex() throws {
    #expect(try response("/guide?q") == .redirect(to: Self.root + "/guide/"))
    #expect(try response("/out/a") == .outside)
  }

  @Test func itsSitemapsListEveryPageByAURLThatServesIt() throws {
    let pages = ["50% é?#;.html"] + (1...2_000).map { "\($0).html" }
    let sitemaps = StaticHost(SitePreview(directoryAt: ParsedURL("https://a.example/docs/")), pages: pages).sitemaps
    let urls = try sitemaps.flatMap { url -> [String] in
      #expect(CrawlURL(url).map(StaticHost.isGenerated) == true)
      guard case .sitemap(let text) = try response(String(url.dropFirst(Self.root.count)), pages: pages) else {
        return []
      }
      return try Sitemap(Array(text.utf8)).locations
    }
    #expect(Set(urls).count == pages.count)
    let path = String(urls[0].dropFirst(Self.root.count))
    #expect(try response(path) == .file(path: pages[0], type: "text/html", url: urls[0]))
  }
}
