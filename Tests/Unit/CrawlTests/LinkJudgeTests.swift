import Crawl
import JSON
import Pattern
import Testing

@Suite struct LinkJudgeTests {
  private static let origin = "http://a.example"

  private static func result(_ path: String, _ value: String, evidence: String = "{}") -> (String, String) {
    (#"{"id":"\#(origin + path)","status":"ok","value":\#(value)}"#, evidence)
  }

  private static func redirect(_ path: String, to target: String, evidence: String = "{}") -> (String, String) {
    result(path, #"{"status":301,"location":"\#(origin + target)"}"#, evidence: evidence)
  }

  private static func failure(_ path: String, _ error: String) -> (String, String) {
    (#"{"id":"\#(origin + path)","status":"error","error":\#(error)}"#, "{}")
  }

  /// Returns each link's verdict, or `fine` if the link has no finding. Also checks that the verdicts do not depend on
  /// the order of the results.
  private func verdicts(of links: [String], after results: [(String, String)], isComplete: Bool = true) throws
    -> [String]
  {
    var page = LinkEvidence()
    page.setLinks(links.map { .init($0) }, base: Self.origin + "/")
    let all = try [results, results.reversed()].map { order in
      var judge = LinkJudge(exclude: [], checksOtherSites: true)
      judge.isComplete = isComplete
      for (result, evidence) in order {
        try judge.add(JSONValue.parse(result), LinkEvidence(json: JSONValue.parse(evidence), reading: .target))
      }
      return judge.findings(in: LinkEvidence(json: page.json, reading: .links))
    }
    #expect(all[0] == all[1])
    return links.map { link in
      all[0].first { [link, Self.origin + link].contains($0.link) }?.problem.verdict.rawValue ?? "fine"
    }
  }

  @Test func aLinkWithoutAResultIsUncheckedOnlyOnceTheCrawlHasEnded() throws {
    #expect(try verdicts(of: ["/a"], after: []) == ["unchecked"])
    #expect(try verdicts(of: ["/a"], after: [], isComplete: false) == ["fine"])
  }

  @Test func aRedirectThatDropsATrackingParameterIsNotALoop() throws {
    let redirect = Self.redirect("/a?utm_source=x", to: "/a")
    #expect(try verdicts(of: ["/a?utm_source=x"], after: [redirect]) == ["unchecked"])
    let both = [redirect, Self.result("/a", #"{"status":200}"#)]
    #expect(try verdicts(of: ["/a?utm_source=x", "/a?utm_source=y", "/a"], after: both) == ["fine", "fine", "fine"])
  }

  @Test func theTaskThatReadAPageOverrulesOneThatOnlyCheckedIt() throws {
    let results = [
      Self.result("/a", #"{"status":200}"#), Self.result("/a", #"{"status":200}"#, evidence: #"{"ids":["x"]}"#),
      Self.result("/a", #"{"crawl":"skipped"}"#),
    ]
    #expect(try verdicts(of: ["/a#x", "/a#X"], after: results) == ["fine", "dead"])
  }

  @Test func aLinkThatANewFilterHasDroppedIsOmitted() throws {
    #expect(try verdicts(of: ["/a"], after: [Self.result("/a", #"{"crawl":"skipped"}"#)]) == ["fine"])
  }

  @Test func theRedirectLimitAppliesToEachLinkOfASharedChain() throws {
    let chain = (0..<30).map { Self.redirect("/\($0)", to: "/\($0 + 1)") } + [Self.result("/30", #"{"status":200}"#)]
    #expect(try verdicts(of: ["/0", "/15"], after: chain) == ["dead", "fine"])
  }

  @Test func onlyAFailureOfTheSiteMakesALinkDead() throws {
    let results = [
      Self.failure("/a", #"{"code":"http_status","http":{"status":500}}"#),
      Self.failure("/b", #"{"code":"http_status","http":{"status":429}}"#),
      Self.failure("/c", #"{"code":"lost","message":"the node went away"}"#),
      Self.failure("/d", #"{"code":"forbidden_target"}"#),
    ]
    #expect(
      try verdicts(of: ["/a", "/b", "/c", "/d"], after: results) == ["dead"] + repeatElement("unchecked", count: 3))
  }

  @Test func linksThatDoNotFitAreReported() {
    var page = LinkEvidence()
    page.setLinks(
      ["mailto:a", "/" + String(repeating: "a", count: 8 << 20), "/b"].map { .init($0) }, base: Self.origin)
    let judge = LinkJudge(exclude: [], checksOtherSites: true)
    #expect(judge.findings(in: LinkEvidence(json: page.json, reading: .links)).map(\.problem.verdict) == [.unchecked])
  }

  private func findings(_ links: [LinkEvidence.Link], excluding fragments: [String] = []) throws -> [LinkJudge.Finding]
  {
    var judge = try LinkJudge(exclude: [], excludedFragments: fragments.map { try Pattern($0) }, checksOtherSites: true)
    for (result, evidence) in [
      Self.result("/a", #"{"status":200}"#, evidence: #"{"ids":[],"html":true}"#), Self.redirect("/old", to: "/a"),
      Self.result("/script", #"{"status":200}"#, evidence: #"{"ids":[]}"#), Self.result("/gone", #"{"status":404}"#),
    ] {
      try judge.add(JSONValue.parse(result), LinkEvidence(json: JSONValue.parse(evidence), reading: .target))
    }
    var page = LinkEvidence()
    page.setLinks(links, base: Self.origin + "/")
    return judge.findings(in: LinkEvidence(json: page.json, reading: .links))
  }

  @Test func anExcludedFragmentNeedsItsPageButNoAnchor() throws {
    let links = ["/a#9-12", "/old#9-12", "/a#caf%C3%A9", "/a#a%20b c", "/a#ü", "/a#x=1", "/a#9-x", "/gone#9-12"]
    let found = try findings(
      links.map { .init($0) }, excluding: [#"^\d+-\d+$"#, "^café$", "^a%20b c$", "^%C3%BC", "="])
    #expect(found.map(\.link) == [Self.origin + "/a#9-x", Self.origin + "/gone#9-12"])
    #expect(found.map(\.problem.isMissingAnchor) == [true, false])
  }

  @Test func onlyASubresourceIsUncheckedForBeingHTML() throws {
    let found = try findings([
      .init("a", roles: .hyperlink), .init("./a"), .init("/script", roles: .subresource),
      .init("/old", roles: .hyperlink), .init("/old", roles: .subresource),
    ])
    #expect(found.map(\.link) == [Self.origin + "/old"])
    #expect(found.map(\.problem.verdict) == [.unchecked])
  }

  @Test func controlCharactersArePercentEncoded() throws {
    let found = try findings([.init("/a#%1B[2J%0Aé%C2%9B"), .init("http://a\u{1b}[2J\u{7f}/")])
    #expect(found[0].problem.reason == "the page has no anchor #%1B[2J%0Aé%C2%9B")
    #expect(found[1].link == "http://a%1B[2J%7F/")
  }

  @Test func onlyAnInvalidHTTPURLIsDead() throws {
    let links = ["http://", "//a b/", "HTTPS://a:port/", "app://a b/"]
    #expect(try verdicts(of: links, after: []) == ["dead", "dead", "dead", "fine"])
  }
}
