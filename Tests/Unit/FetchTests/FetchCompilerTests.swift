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

  @Test func onlyACrawlCanWantHTML() throws {
    #expect(try plan(#""crawl":{},"want":["html"]"#).wants.showsBody)
    #expect(throws: (any Error).self) { try plan(#""want":["html"]"#) }
  }
}
