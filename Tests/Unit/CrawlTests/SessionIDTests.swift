import Crawl
import Messages
import Testing

struct SessionIDTests {
  private func isDropped(_ parameter: String, _ revision: CrawlRevision = .second) -> Bool {
    CrawlURL("http://h/talk?" + parameter)?.key(revision) == CrawlURL("http://h/talk")?.key(revision)
  }

  @Test(
    arguments: ["session_id", "SessionID", "sessid", "sid", "session", "cfid"],
    [
      "1", "20260314", "S2026001", "spring2026", "keynote", "day1-room2-opening-keynote", "Day1-Room2-Talk3-Swift",
      "2026-03-14-0930-1015", "%E7%BB%BF%E8%8C%B6%E7%BB%BF%E8%8C%B6",
    ])
  func aReadableValueIdentifiesAPage(name: String, value: String) { #expect(!isDropped("\(name)=\(value)")) }

  @Test(arguments: [
    "session_id=9f86d081884c7d659a2feaa0c55ad015", "sid=550e8400-e29b-41d4-a716-446655440000", "sessid=k3j9x2m7q1",
    "session=Zx_3kQ-9fTb2-LpW8a_Yc1", "sid=1000000001", "sessionid=lkjhqwemnbzxcoiuytrpas", "CFID=17&CFTOKEN=4711",
  ])
  func aRandomValueIsDroppedAsASessionID(parameter: String) { #expect(isDropped(parameter)) }

  /// If a site generates a new session ID for each response, mistaking even a few of them for page IDs makes the crawl
  /// endless.
  @Test(arguments: [
    ("0123456789abcdef", 32), ("0123456789abcdefghijklmnopqrstuv", 26),
    ("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_", 32),
  ])
  func theIDsOfCommonGeneratorsAreRecognized(alphabet: String, length: Int) {
    let characters = Array(alphabet)
    for seed in 0..<1_000 {
      let id = String((0..<length).map { characters[Int(OnceKey("\(seed) \($0)".utf8).hash >> 40) % characters.count] })
      #expect(isDropped("session_id=" + id), "\(id)")
    }
  }

  @Test func aCrawlOfTheFirstRevisionKeepsItsKeys() {
    for parameter in ["session_id=1", "cfid=2", "zenid=", "session=day1-room2-opening-keynote"] {
      #expect(isDropped(parameter, .first))
    }
  }

  @Test func severalIDsOnOnePageWarn() throws {
    var crawl = ModelCrawl()
    try crawl.run { .links($0 == "/" ? ["/talk?sid=1000000001", "/talk?sid=1000000002"] : []) }
    #expect(crawl.paths.count == 2 && crawl.warnings.count == 1)
    #expect(crawl.warnings.allSatisfy { $0.contains("'sid=' to --include") && !$0.contains("10000") })
    try crawl.run { _ in .links(["/talk?sid=1000000001", "/talk?sid=1000000001&utm_source=x", "/talk"]) }
    #expect(crawl.warnings.isEmpty)
    crawl.options.depth = 0
    try crawl.run { _ in .links(["/talk?sid=1000000001", "/talk?sid=1000000002"]) }
    #expect(crawl.warnings.isEmpty)
  }
}
