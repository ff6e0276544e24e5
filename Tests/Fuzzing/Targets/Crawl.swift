import Crawl
import HTML
import HTTP
import JSON
import Messages

/// Fuzzes the crawler's parsing of robots.txt, sitemaps and pages. Robots rules must survive a round trip through text,
/// and matching must stay within its work budget. The first line is also used as a URL path, whose deduplication key
/// and robots verdict must not depend on percent-encoding. Parsed as a page at that URL, the input must yield only
/// follow-up tasks that a node can parse.
func fuzzCrawl(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  let file = RobotsFile(bytes, agents: ["ignareo"])
  let copy = RobotsRules(text: file.rules.text)
  require(copy.text == file.rules.text, "the rules change in their text form")
  require(file.delay.map { $0 > 0 && $0 <= CrawlLimits.crawlDelaySeconds } != false, "the delay is out of bounds")
  let line = String(decoding: bytes.prefix { $0 != 0x0a }, as: UTF8.self)
  if let url = CrawlURL("http://a.example/" + line),
    let escaped = CrawlURL(url.text.replacing("z", with: "%7a"))
  {
    var steps = [5_000, 5_000, 5_000]
    let isAllowed = file.rules.allow(url, steps: &steps[0])
    require(copy.allow(url, steps: &steps[1]) == isAllowed, "the copy decides otherwise")
    require(copy.allow(escaped, steps: &steps[2]) == isAllowed, "an escape changes the verdict")
    require(steps[0] >= -1, "matching exceeds its budget")
    require(url.key(.second) == escaped.key(.second), "an escape changes the key")
    follow(bytes, at: url)
    checkLinks(of: bytes, at: url)
    serve(url)
  }
  _ = RobotsTag.isNofollow(line, agents: ["ignareo"])
  let locations = (try? Sitemap(bytes))?.locations ?? []
  require(bytes.first == 0x1f || locations.count <= bytes.count / 4, "a sitemap has more URLs than text")
  return 0
}

private func follow(_ page: [UInt8], at url: CrawlURL) {
  let context = #"{"crawl":1,"year":2026,"revision":2,"sites":[],"within":["http://a.example/"],"exclude":["é x"]}"#
  guard let plan = (try? JSONValue.parse(context)).flatMap(CrawlPlan.init) else { return require(false, "no plan") }
  var filter = LinkFilter(plan, at: url, step: nil, masks: [], steps: CrawlLimits.stepsPerPage)
  filter.follow(PageLinks(page), isNofollow: false) { _ in false }
  for task in filter.children.tasks {
    require(task.json["args"]?["crawl"].flatMap(CrawlStep.init) != nil, "a node cannot read a step")
  }
}

/// Checks that no URL makes a static host look outside its directory.
private func serve(_ url: CrawlURL) {
  guard let path = ParsedURL(url.text)?.path, let local = ParsedURL(SitePreview.directoryOrigin + path) else { return }
  _ = StaticHost(SitePreview(directoryAt: nil), pages: ["a.html"]).response(to: local) { names in
    require(!names.contains { $0 == ".." || $0.utf8.contains(UInt8(ascii: "/")) }, "a name leaves the directory")
    return .directory
  }
}

/// Checks that a page's link evidence (the links that it contributes to a search for dead links) survives a round trip
/// through JSON, and that the link checker accepts any JSON as a task result.
private func checkLinks(of page: [UInt8], at url: CrawlURL) {
  let found = PageReferences(page)
  var evidence = LinkEvidence()
  evidence.setLinks(of: found, base: url.text)
  require(LinkEvidence(json: evidence.json, reading: .links).links == evidence.links, "links change in their JSON")
  evidence.setIDs(found.ids)
  var judge = LinkJudge(exclude: [], checksOtherSites: true, preview: SitePreview(directoryAt: ParsedURL(url.text)))
  judge.isComplete = true
  let result = JSONValue.object {
    $0.member("id", url.text)
    $0.member("status", "ok")
    $0.object("value") { $0.member("status", 200) }
  }
  judge.add(result, evidence)
  if let json = try? JSONValue.parse(page) { judge.add(json, LinkEvidence(json: json, reading: .target)) }
  require(judge.findings(in: evidence).count <= evidence.links.count, "a link has several findings")
}
