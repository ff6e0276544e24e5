import HTTP
import JSON
import Messages
import Pagination
import Testing

/// Follows a paginated listing through scripted responses. Like the coordinator, it builds each request by merging the
/// child task (the task for the next page) over the first task.
private struct Walk {
  private(set) var requests: [PageRequest] = []
  private(set) var outcomes: [PageOutcome] = []
  private(set) var problem: String?

  var urls: [String] { requests.map { $0.url.replacing("https://api.test", with: "") } }
  var bodies: [String] { requests.map { String(decoding: $0.body, as: UTF8.self) } }
  var end: PageOutcome.End? { outcomes.last?.end }

  /// - Parameter responses: one string per page, which is a JSON body, a status code or a `Link` header.
  init(
    _ next: String, from url: String = "https://api.test/items", body: String = "", type: String? = nil,
    _ responses: [String]
  ) throws {
    let options = (try? JSONValue.parse(next)) ?? .string(next)
    let first = PageRequest(url: url, body: Array(body.utf8), contentType: type)
    var argument = options
    var keys = Set<OnceKey?>()
    for text in responses {
      let paginator: Paginator
      do { paginator = try Paginator(NextArgument(argument), first: first) } catch {
        problem = error.message
        return
      }
      requests.append(paginator.request)
      let isLink = text.hasPrefix("<")
      let response = PageResponse(
        status: Int(text) ?? 200, url: paginator.request.url, headers: isLink ? ["Link": text] : [:],
        body: Array(text.utf8), document: try? JSONValue.parse(text))
      outcomes.append(paginator.outcome(of: response, listing: 7) { $0.contains("SECRET") })
      guard let child = outcomes.last?.nextPageTask, keys.insert(child.once).inserted else { return }
      let changes = try #require(child.json["args"]?["next"])
      argument = .object { merged in
        options.forEachMember { if changes[$0.string] == nil { merged.member($0.string, $1) } }
        changes.forEachMember { merged.member($0.string, $1) }
      }
    }
  }
}

private func page(_ rows: String, _ next: String = "null") -> String { #"{"data":[\#(rows)],"next":\#(next)}"# }
private func link(_ target: String) -> String { "<\(target)>; rel=next" }

@Suite struct PaginatorTests {
  @Test func nextURLsResolveAgainstTheirPageAndReplaceTheQuery() throws {
    let walk = try Walk(
      "link", from: "https://api.test/v3/items?limit=1", [link("?limit=1&at=2#x"), link("../b/"), link("c.json"), "[]"])
    #expect(walk.urls == ["/v3/items?limit=1", "/v3/items?limit=1&at=2", "/b/", "/b/c.json"])
    #expect(walk.end == .last && walk.outcomes.allSatisfy { $0.missingValueNote == nil })
  }

  @Test func onlyTheFirstOriginIsTrusted() throws {
    let targets = [
      "http://api.test/a", "https://api.test:8443/a", "//other.test/a", "https://api.test//other.test/a",
      "https://u:p@api.test/b",
    ]
    let walk = try Walk("link", targets.map(link) + ["[]"])
    #expect(walk.urls == ["/items", "/a", ":8443/a", "https://other.test/a", "//other.test/a", "/b"])
    #expect(walk.requests.map(\.isForeign) == [false, false, true, true, false, false])
    #expect(try Walk("link", body: "{}", [link("//other.test/"), ""]).problem?.contains("different origin") == true)
  }

  @Test func aSecretInTheQueryStaysWithItsOrigin() throws {
    let targets = ["?at=2", "?key=SECRET&at=3", "//other.test/?key=SECRET&at=4", "//other.test/SECRET"]
    let walk = try Walk("link", from: "https://api.test/?key=SECRET", targets.map(link) + [""])
    #expect(walk.urls.dropFirst() == ["/?at=2&key=SECRET", "/?key=SECRET&at=3", "https://other.test/?at=4"])
    #expect(walk.problem?.contains("a secret") == true)
  }

  @Test func aCursorReplacesItsParameterAndIsEncoded() throws {
    let walk = try Walk(
      "after=/next", from: "https://api.test/?after=&q=a%2Cb",
      [page("1", #""a+b=""#), page("", "12345678901234567890"), page("2", #""""#)])
    #expect(walk.urls.dropFirst() == ["/?after=a%2Bb%3D&q=a%2Cb", "/?after=12345678901234567890&q=a%2Cb"])
    #expect(walk.end == .last)
  }

  private static let bodies = [
    ("c=/next", #"{"q":1}"#, #"{"q":1,"c":5}"#), ("/a/0/c=/next", #"{"a":[{"c":null}]}"#, #"{"a":[{"c":5}]}"#),
    ("c=/next", #"{"query":"q($c:ID)"}"#, #"{"query":"q($c:ID)","variables":{"c":5}}"#),
    ("c=/next", "q=1", "q=1&c=5"), ("?c=/next", "{}", "{}"), ("c=+1", #"{"c":0}"#, #"{"c":1}"#),
    ("c=+1", #"{"c":"4"}"#, #"{"c":"5"}"#),
  ]

  @Test(arguments: bodies) func aParameterGoesIntoTheBody(rule: String, first: String, second: String) throws {
    let walk = try Walk(rule, body: first, type: "application/x-www-form-urlencoded", [page("1", "5"), page("")])
    #expect(walk.bodies == [first, second])
    #expect(walk.urls.last == (rule.hasPrefix("?") ? "/items?c=5" : "/items"))
  }

  @Test func cyclesEnd() throws {
    let short = try Walk("c=/next", [page("1", "1"), page("2", "2"), page("3", "1"), page("2", "2")])
    #expect(short.requests.count == 3 && short.end == .cycle && short.outcomes.last?.skipReasons == ["cycle"])
    let long = try Walk("c=/next", (0..<60).map { page("\($0)", "\($0 < 30 ? $0 : 10)") })
    #expect(long.requests.count == 31)
    #expect(try Walk("/next", [page("1", #""?p=2""#), page("2", #""/items""#), ""]).end == .cycle)
    let disguised = try Walk("/next", [page("1", #""?p=2""#), page("2", #""?p=1""#), page("1", #""?p=2""#)])
    #expect(disguised.end == .repeated && disguised.outcomes.last?.hasBody == false)
  }

  @Test func aConstantCursorContinuesWhileItsRowsAreNew() throws {
    let walk = try Walk("c=/next", ["1", "2", "3", "3"].map { page($0, "7") })
    #expect(
      walk.outcomes.map(\.hasBody) == [true, true, true, false]
        && walk.outcomes.last?.warnings.map(\.code) == [.repeatedPage])
  }

  @Test func equalRowsWithANewCursorAreAPage() throws {
    #expect(
      try Walk("c=/next", [page("1", "1"), page("1", "2"), page("1")]).outcomes.map(\.hasBody) == [true, true, true])
  }

  private static let counterEnds: [(String, PageOutcome.End)] = [
    (page(""), .empty), ("404", .pastEnd), ("", .empty), (#"{"message":"no more"}"#, .empty),
    (#"{"data":[],"links":["?page=3"]}"#, .empty), (page("2", "3"), .repeated), (page("1"), .repeated),
  ]

  @Test(arguments: counterEnds) func aCounterEnds(response: String, end: PageOutcome.End) throws {
    let walk = try Walk("page=+1", [page("1"), page("2"), response, page("4")])
    #expect(walk.urls == ["/items", "/items?page=2", "/items?page=3"])
    #expect(walk.end == end && walk.outcomes.allSatisfy(\.skipReasons.isEmpty))
  }

  @Test func offsets() throws {
    let pages = [page("1,2"), page("3"), page("")]
    #expect(try Walk("offset=+rows", pages).urls.dropFirst() == ["/items?offset=2", "/items?offset=3"])
    #expect(try Walk("offset=+1", pages).urls[1] == "/items?offset=1")
    #expect(try Walk("offset=+2", pages).outcomes.flatMap(\.skipReasons).isEmpty)
    #expect(try Walk("offset=+5", pages).outcomes.flatMap(\.skipReasons) == ["offset_gap"])
    #expect(try Walk("p=+1", from: "https://api.test/?p=\(Int.max)", pages).problem?.contains("64 bits") == true)
    #expect(try Walk("p=+1", from: "https://api.test/?p=x", pages).requests.isEmpty)
  }

  @Test func theResponseMayStateTheEnd() throws {
    let rule = #"{"by":"after=/data/-1","while":"/next"}"#
    let walk = try Walk(rule, [page("1,2", "true"), page(#""""#, "true"), page("3", "false"), ""])
    #expect(walk.urls.dropFirst() == ["/items?after=2", "/items?after="] && walk.end == .last)
    #expect(try Walk(rule, [page("", "true"), ""]).problem?.contains("says that more follows") == true)
  }

  @Test func capsAreReported() throws {
    let rule = #"{"by":"c=/next","max_pages":2}"#
    #expect(try Walk(rule, [page("1", "1"), page("2", "2"), ""]).outcomes.map(\.skipReasons) == [[], ["max_pages"]])
    #expect(try Walk(rule, [page("1", "1"), page("2")]).end == .last)
    let endless = try Walk("c=/next", (0..<200).map { page("", "\($0)") })
    #expect(endless.requests.count == 100 && endless.end == .emptyPages)
    #expect(endless.problem?.contains("incomplete") == true)
    #expect(endless.outcomes[0].skipKey(for: "offset_gap") != endless.outcomes[0].skipKey(for: "max_pages"))
  }

  @Test func aFirstPageWithoutThePointerNamesCandidates() throws {
    let note = try Walk("/next", [#"{"meta":{"next_cursor":"a","nextUrl":"/b"}}"#]).outcomes[0].missingValueNote
    #expect(note?.hasSuffix("try --next PARAMETER=/meta/next_cursor or --next /meta/nextUrl") == true)
    #expect(try Walk("/next", [page("1")]).outcomes[0].missingValueNote == nil)
  }

  @Test(arguments: [#""abc""#, "7", #""ftp://a/b""#, #""https://a:443:443/""#])
  func aNextURLThatCannotBeFollowedFailsTheNextPage(next: String) throws {
    let walk = try Walk("/next", [page("1", next), ""])
    #expect(walk.outcomes.map(\.hasBody) == [true] && walk.problem != nil)
  }

  private static let invalid = [
    #""next""#, #""c=meta.cursor""#, #""p=+0""#, #""=/a""#, #""/a~""#, "1", "{}", #"{"by":"link","max_pages":0}"#,
    #"{"by":"link","limit":1}"#, #"{"by":"link","state":{}}"#, #"{"by":"link","rows":"data"}"#,
  ]

  @Test(arguments: invalid) func invalidArgumentsAreRefused(text: String) throws {
    let value = try JSONValue.parse(text)
    #expect(throws: PagingError.self) { try NextArgument(value) }
  }
}
