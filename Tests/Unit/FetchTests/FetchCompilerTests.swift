import HTTP
import JSON
import Messages
import Testing

@testable import Fetch

@Suite struct FetchCompilerTests {
  private let compiler = FetchCompiler(
    urls: URLRules(target: { URLTarget(url: $0, host: "h:80") }, proxy: { $0 }))

  private func plan(_ members: String) throws -> FetchPlan {
    try compiler.plan(JSONValue.parse(#"{"url":"http://h/",\#(members)}"#))
  }

  @Test func equalTextIsCompiledOnce() throws {
    var cache = CompileCache<Int>()
    var compilations = 0
    for number in [1, 2, 1, 1, 2] {
      let value = try cache.value(of: Argument(.int(number))) { _ in
        compilations += 1
        return number
      }
      #expect(value == number)
    }
    #expect(compilations == 2)
  }

  @Test func aTaskInheritsNothingFromThePreviousTask() throws {
    _ = try plan(#""headers":{"A":"1"},"auth":{"bearer":"t"},"json":1,"save":{"store":"s"}"#)
    #expect(try plan(#""headers":{"A":"1"}"#).request.headers == ["A": "1"])
  }

  @Test(arguments: [
    (#""save":{"store":"s","path":"one.json"},"next":"link""#, "/save"),
    (#""save":{"store":"s"},"extract":{"path":"h1"}"#, "/extract/path"),
    (#""crawl":{},"next":"link""#, "/next"), (#""method":"HEAD","save":{"store":"s"}"#, "/save"),
    (#""follow":"a""#, "/follow"), (#""crawl":{},"follow":["a","["]"#, "/follow/1"), (#""each":"a::html""#, "/each"),
    (#""method":"HEAD","each":"a""#, "/each"), (#""extract":{"a":"> b"}"#, "/extract/a"),
    (#""markdown":1"#, "/markdown"), (#""markdown":true,"extract":{"markdown":"h1"}"#, "/extract/markdown"),
    (#""markdown":true,"save":{"store":"s","sha256":"00"}"#, "/save"),
    (#""method":"HEAD","markdown":"a""#, "/markdown"),
  ])
  func meaninglessCombinationsAreRefused(members: String, pointer: String) {
    let error = #expect(throws: ArgumentError.self) { try plan(members) }
    #expect(error?.pointer == pointer)
  }

  @Test(arguments: [
    ("http", #"{"url":"http://h/"}"#, 1), ("http", #"{"save":{"store":"s"}}"#, 4),
    ("http", #"{"crawl":{},"save":{"store":"s"},"headers":{"User-Agent":"a"}}"#, 6),
    ("http", #"{"crawl":["page",1],"headers":{"Cookie":"a"}}"#, 7), ("http", #"{"crawl":{"follow_actions":true}}"#, 7),
    ("http", #"{"save":{"store":"s"},"extract":{}}"#, 7), ("http", #"{"save":{"store":"s"},"next":"link"}"#, 7),
    ("http", #"{"crawl":["page",1]}"#, 6), ("http", #"{"crawl":[2,"page",1]}"#, 9),
    ("http", #"{"crawl":{"include":["a"]}}"#, 9), ("http", #"{"crawl":{"list_links":true}}"#, 9),
    ("http", #"{"each":"a"}"#, 10), ("http", #"{"crawl":[2,"page",1],"follow":"a"}"#, 10),
    ("http", #"{"extract":{"a":"a::text"}}"#, 6), ("http", #"{"extract":{"a":"a","b":"a::url(href)"}}"#, 10),
    ("flow", #"{"steps":[{"extract":{"a":{"css":"a:contains(b)"}}}]}"#, 10),
    ("http", #"{"markdown":true}"#, 13), ("http", #"{"extract":{"a":"a::html","b":"p::markdown"}}"#, 13),
    ("flow", #"{"steps":[{"extract":{"a":{"css":"p::markdown"}}}]}"#, 13),
    ("flow", #"{"steps":[{"get":"http://h/"}]}"#, 1), ("flow", #"{"steps":[],"overrides":{}}"#, 7),
    ("flow", #"{"steps":[{"get":"http://h/","save":{"store":"s"}}]}"#, 7),
  ])
  func argumentsDetermineTheMinimumNodeVersion(type: String, args: String, version: Int) throws {
    #expect(FetchOutline(type: type, args: try JSONValue.parse(args))?.version == version)
  }

  @Test func onlyACrawlCanWantHTML() throws {
    #expect(try plan(#""crawl":{},"want":["html"]"#).wants.showsBody)
    #expect(throws: (any Error).self) { try plan(#""want":["html"]"#) }
  }
}
