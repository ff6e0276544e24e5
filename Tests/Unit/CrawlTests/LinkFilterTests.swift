import Crawl
import JSON
import Messages
import Pattern
import Testing

struct LinkFilterTests {
  private var crawl = ModelCrawl()

  private static func numbers(in path: String) -> [Int] { path.split { !$0.isNumber }.compactMap { Int($0) } }

  @Test(arguments: [
    ("/a?x=1&y=2", "/a?y=2&x=1&x=1"), ("/~a/%c3%bc", "/%7Ea/ü"), ("/a", "/a?"), ("/a", "/a;jsessionid=1F"),
    ("/a?x=1", "/a?PHPSESSID=3&x=1&utm_source=b"), ("/a", "/a?sid=0123abcd"), ("/a", "/(S(x1))/a"), ("/a|", "/a%7c"),
    ("/a'", "/a%27"),
  ])
  func equivalentURLsHaveTheSameKey(first: String, second: String) {
    for revision in [CrawlRevision.first, .second] {
      #expect(CrawlURL(ModelCrawl.origin + first)?.key(revision) == CrawlURL(ModelCrawl.origin + second)?.key(revision))
    }
  }

  @Test(arguments: [
    ("/a", "/A"), ("/a", "/a/"), ("/a/b", "/a%2Fb"), ("/?sid=1", "/?sid=2"), ("/?x=1&x=2", "/?x=2&x=1"),
    ("/a;1", "/a;2"),
  ])
  func differentPagesHaveDifferentKeys(first: String, second: String) {
    for revision in [CrawlRevision.first, .second] {
      #expect(CrawlURL(ModelCrawl.origin + first)?.key(revision) != CrawlURL(ModelCrawl.origin + second)?.key(revision))
    }
  }

  @Test mutating func linksAreResolvedAndFiltered() throws {
    crawl.options.exclude = [try Pattern(#"\.zip$"#)]
    crawl.sites[0].rules = RobotsRules(text: "-/d/private")
    let page = """
      <base href=/d/><a href='x?b=1&amp;a=2#top'><a href='x?a=2&b=1'><a href=private><a href=big.zip><a href=mailto:a@b>
      <a href=//b.example/><a href=http://a.example.org/><a href=ad rel=nofollow><a href=y rel=nofollow><a href=y>
      <a href=http://ann:pw@a.example/z><a href='http://['>
      """
    try crawl.run { $0 == "/" ? .html(page) : .links(["/"]) }
    #expect(crawl.paths == ["/", "/d/x?b=1&a=2", "/d/y", "/z"])
    #expect(crawl.skipped == [.robots: 1, .excluded: 1, .scope: 2, .nofollow: 1])
    #expect(crawl.tasks[1]["meta"]?.text == #"{"depth":1,"referrer":"http://a.example/"}"#)
  }

  @Test mutating func aRedirectKeepsDepthAndReferrer() throws {
    crawl.options.depth = 1
    try crawl.run { path in
      switch path {
      case "/": .links(["/old", "/hop/0"])
      case "/old": .redirect("/old;jsessionid=1")
      case "/old;jsessionid=1": .links(["/deeper"])
      default: .redirect("/hop/\(Self.numbers(in: path)[0] + 1)")
      }
    }
    #expect(crawl.paths[3] == "/old;jsessionid=1" && crawl.tasks[3]["meta"] == nil)
    #expect(crawl.paths.last == "/hop/10" && crawl.skipped == [.depth: 1, .redirects: 1])
  }

  @Test mutating func anExcludedSpellingDoesNotHideThePage() throws {
    crawl.options.exclude = [try Pattern("utm_")]
    let others = ["/b?session=2026-spring", "/b?session=2026-autumn", "/b?sid=10000001", "/b?sid=10000002"]
    try crawl.run { _ in .links(["/a?utm_source=x", "/a"] + others) }
    #expect(crawl.paths == ["/", "/a"] + others && crawl.skipped.isEmpty)
  }

  @Test mutating func aDetourBackToTheSamePageLosesNothing() throws {
    try crawl.run { path in
      switch path {
      case "/": .links(["/a;jsessionid=1", "/b"])
      case "/a;jsessionid=1": .redirect("/login")
      case "/login": .redirect("/a;jsessionid=2")
      case "/b": .redirect("/c")
      case "/c": .redirect("/b")
      default: .links([])
      }
    }
    #expect(crawl.paths == ["/", "/a;jsessionid=1", "/b", "/login", "/c", "/a;jsessionid=2"])
    #expect(crawl.skipped == [.redirects: 1])
  }

  @Test mutating func aLoopAfterTheFirstHopIsNoticed() throws {
    let hops = ["/old": "/a", "/a": "/a/", "/a/": "/a"]
    try crawl.run(from: "/old") { .redirect(hops[$0] ?? "") }
    let url = try #require(CrawlURL(ModelCrawl.origin + "/a/"))
    let step = try #require(crawl.tasks.last?["args"]?["crawl"].flatMap(CrawlStep.init))
    let plan = try #require(
      CrawlPlan(json: JSONValue.parse(#"{"crawl":7,"year":2026,"sites":[],"check_external":true}"#)))
    var filter = LinkFilter(plan, at: url, step: step, masks: [], steps: .max)
    #expect(filter.redirect(to: try #require(CrawlURL(ModelCrawl.origin + "/a"))) == .redirects)
  }

  @Test(arguments: [
    ("特殊:", "/w?title=%E7%89%B9%E6%AE%8A%3AX", true), ("特殊:", "/%e7%89%b9%e6%ae%8a:X", true), ("%E7%89", "/特", true),
    ("green tea", "/?q=green+tea", true), ("a b", "/a+b", false), (#"\?"#, "/what%3F", false),
    ("/admin", "/?next=%2Fadmin", false), ("z", "/%ff%7a", true),
  ])
  mutating func patternsMatchDecodedURLs(pattern: String, link: String, matches: Bool) throws {
    crawl.options.exclude = [try Pattern(pattern)]
    try crawl.run { _ in .links([link]) }
    #expect(crawl.skipped == (matches ? [.excluded: 1] : [:]))
  }

  @Test mutating func aPrefixMatchesEscapesInEitherCase() throws {
    crawl.options.within = [try #require(CrawlURL(ModelCrawl.origin + "/茶/"))]
    try crawl.run { _ in .links(["/%e8%8c%b6/1", "/%e8%8c%b7/1"]) }
    #expect(crawl.paths == ["/", "/%e8%8c%b6/1"])
  }

  @Test(arguments: ["/Q&A/c+/", "/Q%26A/c%2b/"]) mutating func aPrefixMatchesDecoded(prefix: String) throws {
    crawl.options.within = [try #require(CrawlURL(ModelCrawl.origin + prefix))]
    try crawl.run { _ in .links(["/Q&A/c+/1", "/Q%26A/c%2B/2", "/Q%26A%2Fc+/3", "/Q%26A/c%20/4"]) }
    #expect(crawl.paths == ["/", "/Q&A/c+/1", "/Q%26A/c%2B/2"])
  }

  @Test mutating func aPrefixMayEndAQueryValue() throws {
    crawl.options.within = [try #require(CrawlURL(ModelCrawl.origin + "/s?tag=R&"))]
    try crawl.run { _ in .links(["/s?tag=R&n=1", "/s?tag=R%26D&n=1"]) }
    #expect(crawl.paths == ["/", "/s?tag=R&n=1"])
  }

  @Test mutating func includeOverrulesTrapsAndDuplicatesOnly() throws {
    crawl.options.include = [try Pattern("utm_|/a/a|private|b.example")]
    crawl.options.exclude = [try Pattern("zip")]
    crawl.sites[0].rules = RobotsRules(text: "-/private")
    let wanted = ["/p?utm_id=1", "/p?utm_id=2", "/p", "/a/a/a/a/a"]
    try crawl.run { _ in .links(wanted + ["/p?utm_id=%31", "/b/b/b/b/b", "/private", "//b.example/", "/a/a.zip"]) }
    #expect(crawl.paths == ["/"] + wanted)
    #expect(crawl.skipped == [.repeatingPath: 1, .robots: 1, .scope: 1, .excluded: 1])
  }

  @Test(arguments: [(nil, 0.5, 1_000_000), (0.1, nil, nil), (4, 0.5, 4)] as [(Double?, Double?, Double?)])
  mutating func aDelayOnlyTightensTheLimit(own: Double?, atSite: Double?, elsewhere: Double?) throws {
    crawl.rate = own
    crawl.sites[0].delay = 2
    crawl.options.checksExternal = true
    try crawl.run { _ in .links(["/a", "//b.example/"]) }
    #expect(crawl.tasks.map { $0["limit"]?["rate_per_s"]?.double } == [atSite, nil, elsewhere])
  }

  @Test mutating func aSecretStaysWithItsOrigin() throws {
    crawl.masks = [SecretMask(["hunter2"])]
    crawl.options.checksExternal = true
    try crawl.run { _ in .links(["/?key=hunter2", "//b.example/?key=hunter2"]) }
    #expect(crawl.paths == ["/", "/?key=hunter2"] && crawl.skipped == [.secret: 1])
  }

  @Test(arguments: [("a/", 4, .repeatingPath), ("a/b/", 4, .repeatingPath)] as [(String, Int, SkipReason)])
  mutating func aCrawlEndsDespiteARelativeLinkOnEveryPage(link: String, pages: Int, reason: SkipReason) throws {
    try crawl.run { _ in .links([link]) }
    #expect(crawl.paths.count == pages && crawl.skipped == [reason: 1])
  }

  @Test mutating func aCrawlEndsDespiteEverGrowingURLs() throws {
    let padding = String(repeating: "x", count: 500)
    try crawl.run { .links($0 == "/" ? ["/d/", "/?q"] : [$0 + ($0.contains("?") ? padding : "\($0.count)/")]) }
    #expect(crawl.paths.count == 1 + 20 + 5 && crawl.skipped == [.deepPath: 1, .longURL: 1])
  }

  @Test mutating func aCrawlEndsDespiteEndlessEmptyPages() throws {
    try crawl.run(from: "/p/0") { .links($0 == "/" ? [] : ["/", "/p/\(Self.numbers(in: $0)[0] + 1)"]) }
    #expect(crawl.paths.last == "/p/1000" && crawl.skipped == [.emptyPages: 1])
  }

  @Test(arguments: [false, true])
  mutating func itemsOrAnExplicitDepthLetPaginationRun(hasItems: Bool) throws {
    crawl.options.depth = hasItems ? nil : 2_000
    try crawl.run(from: "/p/0") { path in
      guard path.hasPrefix("/p/"), case let page = Self.numbers(in: path)[0], page < 1_100 else { return .links([]) }
      return .links((hasItems ? ["/item/\(page)"] : []) + ["/p/\(page + 1)"])
    }
    #expect(crawl.paths.last == "/p/1100" && crawl.skipped.isEmpty)
  }

  @Test(arguments: ["items", "links", "equal items", "nothing"])
  mutating func selectedLinksAreFollowedWhileThePagesDiffer(content: String) throws {
    try crawl.run(from: "/p/0") { path in
      let page = Self.numbers(in: path)[0]
      let hash = ["items": UInt64(page + 1) << 32, "equal items": 1 << 32][content]
      let others = content == "links" ? ["/item/\(page)"] : ["/"]
      return .listing(next: page < 1_100 ? "/p/\(page + 1)" : nil, others: others, itemsHash: hash)
    }
    let isTrap = content == "equal items" || content == "nothing"
    #expect(crawl.paths == (0...(isTrap ? 1_000 : 1_100)).map { "/p/\($0)" })
    #expect(crawl.skipped == (isTrap ? [.emptyPages: 1] : [:]))
  }

  @Test mutating func equalItemsEndAChainOfCursors() throws {
    try crawl.run(from: "/x") { .listing(next: $0 + "x", itemsHash: 1 << 32) }
    #expect(crawl.paths.count == 1_001 && crawl.skipped == [.emptyPages: 1])
  }

  @Test mutating func datedPagesWithItemsAreNotACalendar() throws {
    try crawl.run(from: "/1995/01") { path in
      let year = Self.numbers(in: path)[0]
      return .listing(next: year > 1950 ? "/\(year - 1)/01" : nil, itemsHash: UInt64(year) << 32)
    }
    #expect(crawl.paths.last == "/1950/01")
  }
}
