import Crawl
import Testing

struct RobotsTests {
  private func file(_ text: String, agents: [String] = ["ignareo"], isTruncated: Bool = false) -> RobotsFile {
    RobotsFile(Array(text.utf8), agents: agents, isTruncated: isTruncated)
  }

  /// Returns the allowed paths. The rules are first serialized and parsed again, as they are when sent to a node.
  private func allowed(_ file: RobotsFile, _ paths: String) -> String {
    let rules = RobotsRules(text: file.rules.text)
    return paths.split(separator: " ").filter { path in
      var steps = 10_000
      return CrawlURL("http://a.example\(path)").map { rules.allow($0, steps: &steps) } == true
    }.joined(separator: " ")
  }

  @Test(arguments: [
    ("Disallow: /a", "/ /a /ab /A /b/a", "/ /A /b/a"),
    ("Disallow: /a\nAllow: /a/b\nDisallow: /a/b/c", "/a /a/b /a/b/c", "/a/b"),
    ("Disallow: /a\nAllow: /a", "/a", "/a"),
    ("Disallow:", "/", "/"),
    ("Disallow: /", "/ /robots.txt", "/robots.txt"),
    ("Disallow: /*.pdf$", "/a.pdf /a.pdf?x /a.pdf.pdf /apdf", "/a.pdf?x /apdf"),
    ("Disallow: *?*sort=", "/a?b&sort=1 /sort= /a?b", "/sort= /a?b"),
    ("Disallow: /\nAllow: /$", "/ /a", "/"),
    ("Disallow: /a$b\nDisallow: /%2A", "/a$b /a /* /x", "/a /x"),
    ("Disallow: /ü\nDisallow: /%7ea\nDisallow: /b%2fc", "/%c3%bc /~a /%7Ea /b/c /b%2Fc", "/b/c"),
    ("disallow /a # comment\r DISALLOW : /b", "/a /b /c", "/c"),
  ])
  func theLongestMatchDecides(rules: String, paths: String, expected: String) {
    #expect(allowed(file("\u{feff}User-agent: *\n" + rules), paths) == expected)
  }

  @Test func theMostSpecificAgentGetsAllItsGroups() {
    let text = """
      Disallow: /orphan
      User-agent: *
      Disallow: /any
      User-agent: other
      Sitemap: /s.xml
      User-agent: Ignareo/1.0
      Disallow: /one
      User-agent: ignareo-images
      Disallow: /images
      User-agent: ignareo
      Disallow: /two
      """
    let paths = "/orphan /any /one /images /two"
    #expect(allowed(file(text), paths) == "/orphan /any /images")
    #expect(allowed(file(text, agents: ["Other", "ignareo"]), paths) == "/orphan /any /images /two")
    #expect(allowed(file(text, agents: ["unknown"]), paths) == "/orphan /one /images /two")
    #expect(file(text).sitemaps == ["/s.xml"])
  }

  @Test func aDelayBelongsToTheAgentsBeforeIt() {
    let text =
      "User-agent: *\nCrawl-delay: 0.5\n\nUser-agent: slow\nCrawl-delay: 1e9\nUser-agent: odd\nCrawl-delay: nan"
    #expect(["ignareo", "slow", "odd"].map { file(text, agents: [$0]).delay } == [0.5, 300, nil])
  }

  @Test func aTruncatedLineIsIgnored() {
    #expect(allowed(file("User-agent: *\nDisallow: /a\nAllow: /a", isTruncated: true), "/a") == "")
  }

  @Test func aURLThatExhaustsTheWorkBudgetIsNotAllowed() throws {
    let many = String(repeating: "a", count: 1_000)
    let url = try #require(CrawlURL("http://a.example/\(many)\(many)"))
    var steps = 10_000
    #expect(!file("User-agent: *\nDisallow: /*\(many)b").rules.allow(url, steps: &steps))
    #expect(steps == 0)
  }

  @Test func unrelatedRulesCostNothing() throws {
    let rules = file("User-agent: *\n" + (0..<500).map { "Disallow: /p\($0)/*x\n" }.joined()).rules
    var steps = 20
    #expect(rules.allow(try #require(CrawlURL("http://a.example/p77/y")), steps: &steps))
  }

  @Test(arguments: [
    ("nofollow", true), ("noindex, NoFollow", true), ("none", true), ("noindex", false), ("ignareo: none", true),
    ("other: noindex, nofollow", false), ("max-image-preview: none", false),
    ("ignareo: max-image-preview: none", false),
    ("unavailable_after: Fri, 25 Jun 2010 15:00:00 GMT, nofollow", true),
  ])
  func theHeaderAppliesToItsAgent(value: String, expected: Bool) {
    #expect(RobotsTag.isNofollow(value, agents: ["ignareo"]) == expected)
  }
}
